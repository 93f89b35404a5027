# Rule:   A task that has completed holds no resources, although it stays in the store.
# Source: SwarmKit manager/scheduler/scheduler.go, updateTask and deleteTask
checks: all
cluster: {managers: 1, workers: 0, defaults: {cpus: 1}}
services:
  job:
    image: job
    deploy: {mode: replicated-job, replicas: 3, resources: {reservations: {cpus: "1"}}}
    x-sim: {run: 2s}
expect:
  - {service: job, running: ..1, from: 0s}
  - {service: job, completed: 3}
