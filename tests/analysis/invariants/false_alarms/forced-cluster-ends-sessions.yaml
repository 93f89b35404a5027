# Forcing a new cluster ends the manager's sessions without any fault.
cluster: {managers: 1, workers: 0}
services:
  agent: {image: "agent:1"}
timeline:
  - {at: 20s, init_swarm: m1, force_new_cluster: true}
seed: 9100445
checks: invariants
