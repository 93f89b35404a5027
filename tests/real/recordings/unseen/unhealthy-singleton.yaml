duration: 70s
cluster: {managers: 1, workers: 1}
services:
  api: {image: "api:1", deploy: {replicas: 1, restart_policy: {delay: 10s}, update_config: {monitor: 20s, failure_action: rollback}}, healthcheck: {test: [CMD, check], interval: 3s, retries: 2}}
timeline:
  - {at: steady + 4s, update: api, image: "api:2", x-sim: {listen: 1h}}
