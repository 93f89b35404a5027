# Rule:   A node that registers again keeps the secrets of its running tasks.
# Source: SwarmKit manager/dispatcher/assignments.go, addOrUpdateTask
checks: all
pins: [grace, unknown_period]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, secrets: [key]}
secrets:
  key: {external: true}
timeline:
  - {at: steady + 1s, stop_engine: m1, for: 1s}
expect:
  - {event: NodeRegistered, node: w1, from: stop_engine}
  - {event: SecretsHeld, node: w1, count: 0, from: stop_engine}
  - {service: www, started: 1}
