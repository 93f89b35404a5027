# Rule:   A node keeps a secret or config for as long as any of its tasks uses it.
# Source: SwarmKit manager/dispatcher/assignments.go, releaseDependency
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, secrets: [key], configs: [site]}
  slow: {image: big:1, secrets: [key], configs: [site], x-sim: {pull: 20s}}
secrets:
  key: {external: true}
configs:
  site: {external: true}
timeline:
  - {at: 10s, remove: www}
expect:
  - {service: slow, running: 1, at: 30s, nothing_happens: true}
  - {service: slow, started: 1, nothing_happens: true}
