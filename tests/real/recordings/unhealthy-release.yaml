duration: 70s
cluster: {managers: 1, workers: 2}
services:
  web:
    image: "web:1"
    healthcheck: {test: [CMD, check], interval: 2s, retries: 2}
    deploy:
      replicas: 3
      restart_policy: {delay: 15s}
      update_config: {monitor: 12s, failure_action: rollback}
timeline:
  - {at: steady + 5s, update: web, image: "web:2", x-sim: {listen: 10m}}
