# Question: does a manager come back by itself if the swarm is locked?
# Expect:   the SwarmKit limitation `manager-locked`.
checks: invariants
cluster: {managers: 3, workers: 0}
timeline:
  - {at: 5s, update_swarm: default, autolock: true}
  - {at: 20s, stop_engine: m3, for: 30s}
