# A task that was shut down before it got a node still fills its slot under the condition none.
cluster: {managers: 1, workers: 1, images: {"extra-arm:1": linux/arm64}}
services:
  extra2: {image: "extra2:1", deploy: {restart_policy: {condition: none}, mode: global}, logging: {driver: extra-plugin}}
timeline:
  - {at: 70s, crash: w1, for: 20s}
seed: 8000687
checks: invariants
