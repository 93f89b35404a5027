# Rule:   The managers store each state that a node reports within a moment, for all its tasks.
# Source: SwarmKit manager/dispatcher/dispatcher.go, UpdateTaskStatus and processUpdates
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, deploy: {replicas: 3}, x-sim: {pull: 4s, start: 4s}}
timeline:
  - {at: 15s, kill: [www.1, www.2]}
  - {at: 15s, exit: www.3}
expect:
  - {service: www, state: preparing, tasks: 3, at: 2s}
  - {service: www, state: starting, tasks: 3, at: 6500ms}
  - {service: www, state: running, tasks: 3, at: 10s}
  - {service: www, state: failed, tasks: 2, within: 800ms, after: kill}
  - {service: www, state: complete, tasks: 1, within: 800ms, after: exit}
