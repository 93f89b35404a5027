# Rule:   A node that reconnects stops the containers and forgets the secrets of tasks that were deleted meanwhile.
# Source: SwarmKit agent/worker.go, Assign
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, secrets: [key], x-sim: {stop: 5s}}
secrets:
  key: {external: true}
timeline:
  - {at: steady + 1s, freeze: w1, for: 25h}
  - {at: freeze + 10m, remove: www}
  - {at: remove, when: {event: SecretsHeld, node: w1, secrets: []}, label: m1, labels: {secrets: none}}
expect:
  - {node: m1, labels: {secrets: none}, within: 20s, after: freeze.end}
  - {node: w1, running: 0, within: 5s..20s, after: freeze.end}
