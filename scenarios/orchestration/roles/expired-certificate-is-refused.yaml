# Rule:   A node that was off or cut off until its certificate expired is shut out until it leaves and joins again.
# Source: SwarmKit ca/config.go, LoadSecurityConfig and NewServerTLSConfig
checks: all
cluster: {managers: 1, workers: 1, swarm: {cert_expiry: 1h}}
timeline:
  - {at: 1s, join: w2, name: first}
  - {at: 5s, stop_engine: w1, for: 61m}
  - {at: 5s, partition: w2, for: 61m}
  - {at: 62m, label: m1, labels: {zone: a}, via: w1, refused: Swarm certificates have expired}
  - {at: 63m, leave: workers}
  - {at: leave + 2s, remove_node: workers}
  - {at: leave + 3s, join: workers, name: again}
expect:
  - {node: workers, state: down, from: 10m, until: leave}
  - {node: workers, state: ready, within: 5s, after: again}
