# Rule:   A change of a node evicts a task that reserves more CPUs or memory than the node has, even one that waits.
# Source: SwarmKit manager/orchestrator/constraintenforcer/constraint_enforcer.go, rejectNoncompliantTasks
checks: all
cluster: {managers: 1, defaults: {cpus: 2, memory: 2G}}
services:
  encoder: {image: app:1, deploy: {mode: global, resources: {reservations: {cpus: "3"}}}}
  cache: {image: app:1, deploy: {mode: global, resources: {reservations: {memory: 3G}}}}
  www: {image: app:1, deploy: {resources: {reservations: {cpus: "1", memory: 1G}}}}
timeline:
  - {at: 10s, label: m1, labels: {rack: a}}
  - {at: 15s, remove: encoder}
  - {at: 15s, remove: cache}
expect:
  - {service: encoder, state: rejected, tasks: 1, at: label + 4s}
  - {service: cache, state: rejected, tasks: 1, at: label + 4s}
  - {service: www, running: 1, from: label}
