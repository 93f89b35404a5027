# Rule:   A task that is deleted while it runs leaves the load balancers, and then its container is stopped.
# Source: SwarmKit agent/worker.go, reconcileTaskState and
#         Docker daemon/cluster/executor/container/controller.go, Remove
checks: all
cluster: {managers: 1, workers: 1, swarm: {dispatcher_heartbeat: 1m}}
services:
  www: {image: app:1, ports: ["8080:80"], deploy: {mode: global}, x-sim: {stop: 10ms}}
timeline:
  - {at: steady + 2s, request: www, to: m1, rate: 10/s, for: 6s}
  - {at: request + 1s, remove_node: w1, force: true}
expect:
  - {service: www, running: 0, nodes: w1, within: 2s..3s, after: remove_node}
  - {service: www, lost: 0}
