# Rule:   A pending task is placed when a suitable node joins, or comes back.
# Source: SwarmKit manager/scheduler/scheduler.go, Run and noSuitableNode
checks: all
cluster: {managers: 1, workers: 1}
services:
  agent: {image: agent, deploy: {mode: global}}
  joins: {image: app, deploy: {placement: {constraints: [node.hostname == w2]}}}
  returns: {image: app, deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: 5s, crash: w1}
  - {at: crash, when: {node: w1, state: down}, create: returns}
  - {at: create + 2s, join: w2}
  - {when: {service: joins, running: 1}, recover: w1}
expect:
  - {service: joins, pending: 1, from: 1s, until: join}
  - {service: returns, pending: 1, from: join, until: recover}
  - {service: returns, running: 1, at: recover + 7m}
