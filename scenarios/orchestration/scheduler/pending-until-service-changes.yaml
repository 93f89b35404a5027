# Rule:   A task that fits nowhere does not hold up the update that makes its service fit.
# Source: SwarmKit manager/scheduler/scheduler.go
checks: all
cluster: {managers: 1, workers: 0, defaults: {cpus: 2}}
services:
  web: {image: web, deploy: {resources: {reservations: {cpus: "3"}}}}
timeline:
  - {at: 5s, update: web, deploy: {resources: {reservations: {cpus: "1"}}}}
expect:
  - {service: web, pending: 1, from: 1s, until: update}
  - {service: web, running: 1, within: 20s, after: update}
  - {service: web, tasks: 0, state: pending}
