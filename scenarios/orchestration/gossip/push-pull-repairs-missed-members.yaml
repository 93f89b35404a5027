# Rule:   Nodes exchange their member lists every 30 s, so a node also learns of a join whose gossip it has missed.
# Source: memberlist state.go, pushPull
checks: all
cluster: {managers: 1, workers: 2, engine_start: 1s}
timeline:
  - {at: 1s, stop_engine: w2, for: 5s}
  - {at: 4s, partition: w1, port: 7946/udp, for: 12s}
expect:
  - {node: w2, gossip: alive, seen_by: w1, within: 10s..90s, after: stop_engine.end}
