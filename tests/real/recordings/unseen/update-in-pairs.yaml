duration: 70s
cluster: {managers: 1, workers: 3}
services:
  api: {image: "api:1", deploy: {replicas: 6, update_config: {parallelism: 2, delay: 3s}}}
timeline:
  - {at: steady + 5s, update: api, image: "api:2"}
