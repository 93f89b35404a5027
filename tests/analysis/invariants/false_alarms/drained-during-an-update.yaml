cluster: {managers: 3, workers: 1}
services:
  probe: {image: "probe:1"}
  web: {image: "img0:1", deploy: {mode: global}}
timeline:
  - {at: 10s, update: web, deploy: {update_config: {order: start-first}}, image: "other:4"}
  - {at: 18s, drain: leader}
  - {at: 600s, create: probe}
seed: 31251
checks: invariants
