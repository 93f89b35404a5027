# Rule:   A change of a node evicts nothing while its live tasks fit, even if they reserve all that it has.
# Source: SwarmKit manager/orchestrator/constraintenforcer/constraint_enforcer.go, rejectNoncompliantTasks
checks: all
cluster: {managers: 1, defaults: {cpus: 2, memory: 2G, generic_resources: [gpu=2]}}
services:
  www:
    image: app:1
    deploy:
      replicas: 2
      resources:
        reservations: {cpus: "1", memory: 1G, generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]}
timeline:
  - {at: steady + 1s, kill: www.1}
  - {at: kill + 1s, when: {service: www, running: 2}, wait: 2s, label: m1, labels: {rack: a}}
expect:
  - {service: www, running: 2, from: label}
  - {service: www, state: rejected, tasks: 0}
