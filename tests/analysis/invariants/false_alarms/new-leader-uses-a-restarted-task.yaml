# A new leader's updater keeps the current task that it finds, even if that has failed by its turn.
cluster: {managers: 3, workers: 2, network: {latency: 100ms}}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
  extra1: {image: "extra1:1", deploy: {replicas: 4, update_config: {delay: 3s, order: start-first, failure_action: continue}}}
timeline:
  - {at: 46s, update: extra1, x-sim: {fail: start}, deploy: {restart_policy: {max_attempts: 2}}}
  - {at: 55s, crash: leader, for: 15s}
seed: 9100112
checks: invariants
