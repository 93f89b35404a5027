# Rule:   A node that is still UNKNOWN from one change of leader gets a whole new grace period from the next leader, and
#         keeps its tasks if it registers in time.
# Source: SwarmKit manager/dispatcher/dispatcher.go, markNodesUnknown
checks: all
pins: [grace, unknown_period]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}, swarm: {dispatcher_heartbeat: 10s}}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, freeze: w1}
  - {at: freeze, crash: m1, for: 2s, name: first}
  - {at: first, when: {node: w1, state: unknown}, wait: 40s, crash: m1, for: 2s, name: second}
  - {at: second + 1s, when: {event: LeadershipGained}, wait: 30s, recover: w1}
expect:
  - {node: w1, state: unknown, from: second, until: recover}
  - {node: w1, state: ready}
  - {service: www, started: 1}
