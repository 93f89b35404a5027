cluster: {managers: 1, workers: 0}
services:
  probe: {image: "probe:1"}
  extra1: {image: "extra1:1", deploy: {replicas: 6, update_config: {delay: 3s, order: start-first, failure_action: continue}}}
timeline:
  - {at: 90s, update: extra1, x-sim: {fail: start}, deploy: {restart_policy: {max_attempts: 2}}}
  - {at: 600s, create: probe}
seed: 104
checks: invariants
