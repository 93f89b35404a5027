# The leader fails before it has detached the nodes from the old ingress network. The new one has the same subnet.
cluster: {managers: 3, workers: 6, network: {latency: 100ms}}
timeline:
  - {at: 10s, join: n1}
  - {at: 20s, remove_network: ingress}
  - {at: 20500ms, create_network: ingress}
  - {at: 21200ms, crash: m1, for: 30s}
checks: invariants
