# Rule:   A node is marked DOWN three heartbeat periods after its last heartbeat.
# Source: SwarmKit manager/dispatcher/nodes.go, Heartbeat and manager/dispatcher/dispatcher.go, register
checks: all
pins: [grace]
cluster: {managers: 1, workers: 3}
timeline:
  - {at: 20s, crash: workers}
expect:
  - {node: workers, state: down, within: 7500ms..17500ms, after: crash}
  - {event: NodeChanged, state: DOWN, message: heartbeat failure, count: 3}
  - {node: m1, state: ready, from: 0s}
