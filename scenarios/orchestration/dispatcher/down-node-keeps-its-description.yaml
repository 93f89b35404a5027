# Rule:   A node that is marked DOWN keeps its hostname and resources, so its tasks are not rejected as misplaced.
# Source: SwarmKit manager/dispatcher/dispatcher.go, processUpdates
checks: all
cluster: {managers: 1, workers: 1}
services:
  job:
    image: app:1
    deploy: {mode: replicated-job, placement: {constraints: [node.hostname == w1]}}
    x-sim: {run: 10m}
timeline:
  - {at: steady + 1s, crash: w1}
  - {at: crash, when: {node: w1, state: down}, wait: 10s, recover: w1}
expect:
  - {service: job, state: rejected, tasks: 0, from: crash}
  - {service: job, completed: 1}
