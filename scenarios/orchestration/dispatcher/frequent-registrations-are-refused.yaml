# Rule:   A node that has registered three times in quick succession cannot register again for 8 s.
# Source: SwarmKit manager/dispatcher/nodes.go, CheckRateLimit
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1, engine_start: 100ms}
timeline:
  - {at: 20s, stop_engine: w1, for: 500ms, every: 2s, times: 4}
expect:
  - {event: NodeRegistered, node: w1, count: 3, from: 20s, until: 32s}
  - {event: NodeRegistered, node: w1, from: 32s}
  - {node: w1, state: ready}
