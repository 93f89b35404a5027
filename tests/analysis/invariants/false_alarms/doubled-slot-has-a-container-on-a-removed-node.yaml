cluster: {managers: 1, workers: 1}
services:
  web: {image: "web:1", deploy: {update_config: {order: start-first}}}
timeline:
  - {at: 8s, update: web, image: "web:2"}
  - {at: 10s, kill: web}
  - {at: 10s, update: web, image: "web:2"}
  - {at: 40s, remove_node: w1, force: true}
checks: invariants
