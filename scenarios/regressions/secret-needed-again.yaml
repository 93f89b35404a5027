# Question: may a node keep a secret when its last task that uses it is replaced immediately?
# Expect:   yes. The check *secrets stay* must not count the time during which the replacement task runs.
cluster: {managers: 1, workers: 0}
services:
  extra1: {image: "extra1:1", secrets: [extra-key]}
timeline:
  - {at: 40s, crash: leader, for: 5s}
seed: 1000
secrets:
  extra-key: {external: true}
checks: invariants
