# Rule:   Removing a service of any mode stops its containers, and deletes its tasks and their history.
# Source: SwarmKit manager/orchestrator/service.go, SetServiceTasksRemove
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 2}}
  agent: {image: app:1, deploy: {mode: global}}
  batch: {image: app:1, deploy: {mode: replicated-job}, x-sim: {run: 5m}}
  sweep: {image: app:1, deploy: {mode: global-job}, x-sim: {run: 5m}}
  stuck: {image: app:1, deploy: {placement: {constraints: [node.role == worker]}}}
timeline:
  - {at: 8s, kill: www.1}
  - {at: 10s, remove: www}
  - {at: 10s, remove: agent}
  - {at: 10s, remove: batch}
  - {at: 10s, remove: sweep}
  - {at: 10s, remove: stuck}
expect:
  - {node: m1, running: 0, from: 15s}
  - {service: www, state: failed, tasks: 0}
  - {service: www, state: shutdown, tasks: 0}
  - {service: agent, state: shutdown, tasks: 0}
  - {service: batch, state: shutdown, tasks: 0}
  - {service: sweep, state: shutdown, tasks: 0}
  - {service: stuck, state: pending, tasks: 0}
