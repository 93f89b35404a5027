# Rule:   A task that has failed or was told to stop does not count for `max_replicas_per_node`.
# Source: SwarmKit manager/scheduler/nodeinfo.go
checks: all
cluster: {managers: 1, workers: 0}
services:
  web: {image: "web:1", deploy: {placement: {max_replicas_per_node: 1}}, x-sim: {stop: 8s}}
timeline:
  - {at: 10s, kill: web}
  - {at: kill + 1s, when: {service: web, running: 1}, wait: 1s, update: web, image: "web:2"}
expect:
  - {service: web, pending: 0, at: update + 4s}
  - {service: web, update: completed}
  - {service: web, running: 1}
