cluster: {managers: 3, workers: 0}
timeline:
  - {at: 10s, stop_engine: m3, for: 80s}
  - {at: 50s, init_swarm: leader, force_new_cluster: true}
seed: 6799
checks: invariants
