# Rule:   A task that is deleted while it is in the scheduler's queue reserves nothing on the node chosen for it.
# Source: SwarmKit manager/scheduler/scheduler.go, applySchedulingDecisions
checks: all
cluster: {managers: 1, workers: 1, defaults: {cpus: 1}, nodes: {w1: {availability: drain}}}
services:
  old: {image: app, deploy: {resources: {reservations: {cpus: "1"}}}}
  new: {image: app, deploy: {resources: {reservations: {cpus: "1"}}}}
timeline:
  - {at: 5s, label: w1, labels: {rack: a}, times: 30, every: 30ms}    # each commit postpones the scheduler's pass
  - {at: 5100ms, create: old, name: first}
  - {at: 5200ms, remove: old}
  - {at: 10s, create: new, name: second}
expect:
  - {service: new, running: 1}
