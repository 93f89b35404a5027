# Rule:   A new leader orphans the tasks of a node that is already DOWN, 24 hours after its election.
# Source: SwarmKit manager/dispatcher/dispatcher.go, markNodesUnknown
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}, swarm: {dispatcher_heartbeat: 50s}}
services:
  www: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, crash: w1}
  - {at: 1h, crash: m1, for: 2s}
expect:
  - {service: www, state: running, tasks: 1, at: 24h50m}
  - {service: www, state: running, tasks: 0, at: 25h10m}
  - {service: www, running: 0}
