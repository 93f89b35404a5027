# Rule:   A node that falls silent just after it has registered is READY for more than two heartbeat periods, and DOWN
#         before the fourth ends.
# Source: SwarmKit manager/dispatcher/nodes.go, Add
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1, swarm: {dispatcher_heartbeat: 20s}}
timeline:
  - {at: 5s, stop_engine: w1, for: 1s}
  - {at: stop_engine.end, when: {event: NodeRegistered, node: w1}, crash: w1}
expect:
  - {node: w1, state: down, within: 50s..70s, after: crash}
