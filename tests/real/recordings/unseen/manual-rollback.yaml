duration: 75s
cluster: {managers: 1, workers: 2}
services:
  api: {image: "api:1", deploy: {replicas: 3, update_config: {delay: 8s}}}
timeline:
  - {at: steady + 4s, update: api, image: "api:2"}
  - {at: steady + 24s, rollback: api}
