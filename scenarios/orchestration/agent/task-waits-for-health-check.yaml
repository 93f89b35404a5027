# Rule:   A task with a health check is STARTING and gets no requests until the check passes.
# Source: Docker daemon/cluster/executor/container/controller.go, Start
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    ports: ["8080:80"]
    healthcheck: {test: [CMD, check], interval: 5s}
    x-sim: {pull: 1s, start: 1s, listen: 8s}
timeline:
  - {at: 1s, when: {event: EndpointLearned, node: m1}, label: m1, labels: {route: known}}
expect:
  - {service: www, running: 1, from: 3s}
  - {service: www, state: starting, tasks: 1, from: 3s, until: 12s}
  - {node: m1, labels: {route: null}, until: 12s}
  - {service: www, state: running, tasks: 1, at: 14s}
  - {service: www, serving: 1, at: 14s}
