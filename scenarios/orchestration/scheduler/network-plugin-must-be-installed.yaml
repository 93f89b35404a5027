# Rule:   A network can use a plugin that the managers have, and its tasks run only on nodes that have it too.
# Source: SwarmKit manager/scheduler/filter.go, PluginFilter.Check
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {plugins: ["network:weave"]}}}
networks: {net: {driver: weave}}
services:
  www: {image: app, networks: [net], deploy: {mode: global}}
timeline:
  - {at: 10s, drain: w1}
expect:
  - {service: www, pending: 1, error: missing plugin, from: 1s, until: drain}
  - {service: www, running: 1, nodes: m1}
