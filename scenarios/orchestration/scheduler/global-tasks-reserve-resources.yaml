# Rule:   A global service's tasks hold their reservations like any others, and release them.
# Source: SwarmKit manager/scheduler/scheduler.go, taskFitNode and deleteTask
checks: all
cluster: {managers: 1, workers: 1, defaults: {cpus: 2}}
services:
  agent: {image: agent, deploy: {mode: global, resources: {reservations: {cpus: "1"}}}}
  www: {image: www, deploy: {replicas: 4, resources: {reservations: {cpus: "1"}}}}
timeline:
  - {at: 5s, create: www}
  - {at: 15s, remove: agent}
expect:
  - {service: www, pending: 2, from: 6s, until: remove}
  - {service: www, running: 2, per: node}
