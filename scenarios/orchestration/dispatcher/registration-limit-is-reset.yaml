# Rule:   The limit on a node's registrations counts only those that follow each other within 8 s.
# Source: SwarmKit manager/dispatcher/nodes.go, CheckRateLimit
checks: all
cluster: {managers: 1, workers: 1, engine_start: 1s, swarm: {dispatcher_heartbeat: 10s}}
timeline:
  - {at: 20s, stop_engine: w1, for: 2s, every: 1m, times: 6}
expect:
  - {node: w1, state: ready, from: 0s}
