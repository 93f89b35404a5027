# Rule:   A task that fits nowhere does not hold up the update that makes its service fit.
# Source: SwarmKit manager/scheduler/scheduler.go, noSuitableNode
checks: all
cluster: {managers: 1, workers: 0, defaults: {cpus: 2}}
services:
  www: {image: www, deploy: {resources: {reservations: {cpus: "3"}}}}
timeline:
  - {at: 5s, update: www, deploy: {resources: {reservations: {cpus: "1"}}}}
expect:
  - {service: www, pending: 1, from: 1s, until: update}
  - {service: www, running: 1, within: 20s, after: update}
  - {service: www, tasks: 0, state: pending}
