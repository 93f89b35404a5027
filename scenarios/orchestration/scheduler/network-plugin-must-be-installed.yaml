# Rule:   A network can use a plugin that the managers have, and its tasks run only on nodes that have it too.
# Source: SwarmKit manager/scheduler/filter.go
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {plugins: ["network:weave"]}}}
networks: {net: {driver: weave}}
services:
  web: {image: app, networks: [net], deploy: {mode: global}}
timeline:
  - {at: 10s, drain: w1}
expect:
  - {service: web, pending: 1, error: missing plugin, from: 1s, until: drain}
  - {service: web, running: 1, nodes: m1}
