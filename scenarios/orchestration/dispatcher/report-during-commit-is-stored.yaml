# Rule:   A status report that arrives while others are being stored is stored with the next batch.
# Source: SwarmKit manager/dispatcher/dispatcher.go, processUpdates
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  first: {image: app:1, deploy: {restart_policy: {condition: none}}}
  second: {image: app:1}
timeline:
  - {at: 9s, disk: m1, is: slow, by: 2s, for: 5s}
  - {at: 10s, kill: first, name: early}
  - {at: 11s, kill: second, name: late}
expect:
  - {service: first, running: 0}
  - {service: second, started: 2}
  - {service: second, running: 1}
