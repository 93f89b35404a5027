# Rule:   A task that ends on a paused or drained node, or is lost with it, is replaced on an active node.
# Source: SwarmKit manager/orchestrator/replicated/tasks.go, handleTaskChange and handleNodeChange
checks: all
cluster: {managers: 1, workers: 3, nodes: {m1: {availability: pause}}}
services:
  www: {image: app:1, deploy: {replicas: 3, restart_policy: {delay: 30s}}, x-sim: {starts_on: [w1, w2, w3]}}
timeline:
  - {at: steady + 1s, activate: m1}
  - {at: activate, pause: [w1, w2]}
  - {at: pause + 1s, kill: www.1}
  - {at: kill, crash: [w2, w3]}
  - {at: kill + 1s, drain: w3}
expect:
  - {node: [w1, w2], availability: pause, at: pause + 15m}
  - {service: www, running: 3, nodes: m1}
