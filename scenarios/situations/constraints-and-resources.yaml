# Question: which tasks wait for a node that meets their constraints, and which must leave a node that no longer does?
# Expect:   tasks wait with the scheduler's error message, and run within 0.3 s once a node has the label. When the label is
#           removed, the enforcer rejects them immediately. After the restart delay, their replacements wait for a node again.
# Source:   SwarmKit manager/scheduler/filter.go, orchestrator/constraintenforcer.
duration: 30s
cluster: {managers: 1, workers: 3}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 3, placement: {constraints: [node.labels.zone==a]}}
    x-sim: {pull: 0s, start: 0s, stop: 0s}
  big:
    image: nginx:1.27
    deploy:
      replicas: 9
      placement: {constraints: [node.role==worker]}
      resources: {reservations: {cpus: "1.5"}}
    x-sim: {pull: 0s, start: 0s, stop: 0s}
timeline:
  - {at: 200ms, create: web}
  - {at: 3s, label: w1, labels: {zone: a}, name: fits}
  - {at: 6s, create: big, name: more}
  - {at: 9s, scale: big, replicas: 4, name: fewer}
  - {at: 13s, label: w1, labels: {zone: null}, name: unfit}
  - {at: 22s, label: w2, labels: {zone: a}, name: elsewhere}
expect:
  - {service: web, pending: 3, error: no suitable node (scheduling constraints not satisfied on 4 nodes), from: 500ms, until: fits}
  - {service: web, running: 3, within: 300ms, after: fits}
  - service: big
    pending: 3
    error: no suitable node (insufficient resources on 3 nodes; scheduling constraints not satisfied on 1 node)
    from: more + 200ms
    until: fewer
  - {service: big, running: 4, within: 1s..1.3s, after: fewer}      # a container is told to stop a second later
  - {service: web, running: 0, within: 1s..1.3s, after: unfit}
  - {service: web, running: 3, within: 300ms, after: elsewhere}
  - {service: web, tasks: 3, state: rejected}
  - {convergence: waived}
