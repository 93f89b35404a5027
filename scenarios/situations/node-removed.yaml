# Question: what happens to a node's tasks when the node is removed, whether it is up or down?
# Expect:   a READY node can only be removed by force. The tasks of a removed node become ORPHANED, and are replaced
#           after the restart delay unless they have been replaced already.
# Source:   SwarmKit manager/controlapi/node.go (RemoveNode), orchestrator/restart.
duration: 65s
cluster: {managers: 1, workers: 3}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 8}
    x-sim: {pull: 0s, start: 0s, stop: 0s}
timeline:
  - {at: 200ms, create: web}
  - {at: 2s, remove_node: w1, refused: is not down and can't be removed, name: too-soon}
  - {at: 4s, crash: w1}
  - {when: {node: w1, state: down}, wait: 2s, remove_node: w1, name: dead}
  - {at: 35s, remove_node: w2, force: true, name: alive}
expect:
  - {service: web, restored_within: 22s}
  - {service: web, tasks: 2, state: orphaned, from: dead + 100ms, until: alive}
  - {service: web, running: 5..6, from: alive + 1.2s, until: alive + 5s}
  - {service: web, running: 8, from: alive + 5.5s}
  - {node: w3, running: 4}
