# Question: how many requests does a rolling update lose, depending on how many tasks it replaces at once?
# Expect:   some at any parallelism, because a new container gets requests 2 s before it accepts connections.
# Source:   docs/sweeps.md
#
# swarmsim sweep rolling-update --set services.web.deploy.update_config.parallelism=1..6 --measure lost,recovery
#
# Replacing three tasks at once finishes in well under half the time, and loses about a fifth more requests than
# replacing one. Replacing all six takes the service down and triples the loss. A health check prevents the loss that
# remains with a parallelism of 1.
cluster: {managers: 1, workers: 3}
services:
  web: {image: "web:1", ports: ["8080:80"], deploy: {replicas: 6}, x-sim: {listen: 2s, start: 500ms..3s}}
timeline:
  - {at: steady + 5s, request: web, rate: 100/s}
  - {at: steady + 10s, update: web, image: "web:2"}
