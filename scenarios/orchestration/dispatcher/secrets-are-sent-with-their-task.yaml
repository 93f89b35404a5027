# Rule:   A node is sent a secret or config with a task that uses it, also when it has had to forget it before.
# Source: SwarmKit manager/dispatcher/assignments.go, addTaskDependencies
checks: all
cluster: {managers: 1, workers: 2}
services:
  www: {image: app:1, secrets: [key], configs: [site], deploy: {placement: {constraints: [node.hostname == w1]}}}
secrets:
  key: {external: true}
configs:
  site: {external: true}
timeline:
  - {at: 10s, scale: www, replicas: 0}
  - {at: 20s, scale: www, replicas: 1}
  - {at: 30s, stop_engine: w1, for: 1s}
expect:
  - {service: www, running: 1, at: 9s}
  - {service: www, running: 1, at: 29s}
  - {service: www, started: 3}
  - {service: www, running: 1}
