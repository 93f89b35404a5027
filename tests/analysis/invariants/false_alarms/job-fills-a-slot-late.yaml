cluster: {managers: 1, workers: 2}
services:
  probe: {image: "probe:1"}
  extra2: {image: "extra2:1", deploy: {restart_policy: {condition: none}, mode: global-job}, x-sim: {run: 20m}}
timeline:
  - {at: 10s, kill: extra2.w2}
  - {at: 600s, create: probe}
seed: 15600
checks: invariants
