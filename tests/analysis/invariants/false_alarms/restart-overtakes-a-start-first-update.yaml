cluster: {managers: 1, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 4, update_config: {delay: 30s, order: start-first}}}
timeline:
  - {at: 10s, update: web, image: "web:2"}
  - {at: 35s, kill: web}
checks: invariants
