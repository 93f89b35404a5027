# Rule:   A new leader starts the remaining tasks of a job, and repeats none that has completed.
# Source: SwarmKit manager/orchestrator/jobs/orchestrator.go, init
checks: all
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  batch: {image: app:1, deploy: {mode: replicated-job, replicas: 3}, x-sim: {run: 2s}}
timeline:
  - {at: steady + 2s, create: batch, max_concurrent: 1}
  - {at: steady + 1s, when: {event: TaskChanged, now: COMPLETE}, crash: leader}
expect:
  - {service: batch, completed: 3}
  - {service: batch, started: 3}
