# Question: what if a host tries to join before the swarm is initialized?
# Expect:   it is refused, and can join later.
cluster: {managers: 1, workers: 1, swarm: none}
timeline:
  - {at: 1s, join: w1, via: m1, refused: no swarm yet}
  - {at: 2s, init_swarm: m1}
  - {at: 5s, join: w1}
