duration: 85s
cluster: {managers: 1, workers: 3}
services:
  api: {image: "api:1", deploy: {replicas: 4, update_config: {delay: 2s}}}
timeline:
  - {at: steady + 4s, update: api, image: "api:2"}
  - {at: steady + 11s, crash: w2}
