# Rule:   A task that has failed or was told to stop does not count for `max_replicas_per_node`.
# Source: SwarmKit manager/scheduler/nodeinfo.go, addTask and removeTask
checks: all
cluster: {managers: 1, workers: 0}
services:
  www: {image: "www:1", deploy: {placement: {max_replicas_per_node: 1}}, x-sim: {stop: 8s}}
timeline:
  - {at: 10s, kill: www}
  - {at: kill + 1s, when: {service: www, running: 1}, wait: 1s, update: www, image: "www:2"}
expect:
  - {service: www, pending: 0, at: update + 4s}
  - {service: www, update: completed}
  - {service: www, running: 1}
