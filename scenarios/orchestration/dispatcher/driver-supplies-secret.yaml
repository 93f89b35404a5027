# Rule:   A secret with a driver is sent to a node with the first task that uses it, like any other.
# Source: SwarmKit manager/dispatcher/assignments.go, assignSecret
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, secrets: [key]}
secrets:
  key: {driver: vault}
expect:
  - {event: SecretsHeld, node: w1, secrets: [key]}
  - {service: www, running: 1}
