# m1 is DOWN and behind in its log at the last command, but only because its engine is still stopped.
cluster: {managers: 3, workers: 1}
services: {probe: {image: a, deploy: {mode: global}}}
timeline:
  - {at: 320ms, stop_engine: m1, for: 200s}
  - {at: 90s, create: probe}
checks: invariants
