# Rule:   The managers store each state that a node reports within a moment, for all its tasks.
# Source: SwarmKit manager/dispatcher/dispatcher.go
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  web: {image: app:1, deploy: {replicas: 3}, x-sim: {pull: 4s, start: 4s}}
timeline:
  - {at: 15s, kill: [web.1, web.2]}
  - {at: 15s, exit: web.3}
expect:
  - {service: web, state: preparing, tasks: 3, at: 2s}
  - {service: web, state: starting, tasks: 3, at: 6500ms}
  - {service: web, state: running, tasks: 3, at: 10s}
  - {service: web, state: failed, tasks: 2, within: 800ms, after: kill}
  - {service: web, state: complete, tasks: 1, within: 800ms, after: exit}
