# Rule:   A node that was removed from the swarm gets no more tasks.
# Source: SwarmKit manager/scheduler/scheduler.go, Run and manager/scheduler/nodeset.go, remove
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: www, deploy: {replicas: 2}}
timeline:
  - {at: 10s, remove_node: w1, force: true}
  - {at: 12s, scale: www, replicas: 4}
expect:
  - {service: www, running: 4, nodes: m1}
