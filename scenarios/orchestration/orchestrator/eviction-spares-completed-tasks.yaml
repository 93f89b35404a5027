# Rule:   A node that stops meeting a job's constraints evicts a task that runs, but not one that has completed.
# Source: SwarmKit manager/orchestrator/constraintenforcer/constraint_enforcer.go, rejectNoncompliantTasks
checks: all
cluster: {managers: 1, workers: 1, nodes: {w1: {labels: {disk: ssd}}}}
services:
  short:
    image: app:1
    deploy: {mode: replicated-job, placement: {constraints: [node.labels.disk == ssd]}}
    x-sim: {run: 1s}
  long:
    image: app:1
    deploy: {mode: replicated-job, placement: {constraints: [node.labels.disk == ssd]}}
    x-sim: {run: 20s}
timeline:
  - {at: 9s, label: m1, labels: {disk: ssd}}
  - {at: 10s, label: w1, labels: {disk: null}, name: evict}
expect:
  - {service: short, state: complete, tasks: 1, from: evict}
  - {service: long, state: rejected, tasks: 1}
  - {node: w1, running: 0, within: 5s, after: evict}
