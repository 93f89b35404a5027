# Rule:   A node that could not join the gossip of any manager tries again each minute.
# Source: Docker daemon/libnetwork/networkdb/cluster.go, rejoinClusterBootStrap
checks: all
cluster: {managers: 1, workers: 1, engine_start: 1s}
timeline:
  - {at: 1s, stop_engine: w1, for: 1s}
  - {at: 1500ms, partition: w1, port: 7946, for: 30s}
expect:
  - {node: [m1, w1], gossip: alive, within: 55s..70s, after: stop_engine.end}
