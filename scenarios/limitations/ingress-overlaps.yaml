# Question: does a new ingress network get a free subnet if the leader fails before it has allocated one?
# Expect:   the SwarmKit limitation `ingress-overlaps`.
checks: invariants
cluster: {managers: 3, workers: 0, network: {latency: 100ms}}
timeline:
  - {at: 10s, remove_network: ingress}
  - {at: 20s, create_network: net}
  - {at: 30s, create_network: ingress}
  - {at: 30150ms, crash: m1, for: 30s}
