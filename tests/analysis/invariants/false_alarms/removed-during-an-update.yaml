cluster: {managers: 1, workers: 1}
services:
  probe: {image: "probe:1"}
  web: {image: "img0:1", deploy: {mode: global}}
timeline:
  - {at: 60s, update: web, deploy: {update_config: {order: start-first}}, image: "other:4"}
  - {at: 60s, remove_node: w1, force: true}
  - {at: 600s, create: probe}
seed: 53049
checks: invariants
