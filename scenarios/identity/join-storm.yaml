# Question: can 100 hosts join a swarm at the same time?
# Expect:   yes, within seconds. Each join costs the leader three writes, and many joins can share a write.
# Source:   SwarmKit ca/server.go, manager/dispatcher/dispatcher.go.
cluster: {managers: 3, workers: 100, swarm: none}
timeline:
  - {at: 1s, init_swarm: m1}
  - {at: 5s, join: [m2, m3], as: manager, name: managers-join}
  - {at: 10s, join: workers, name: storm}
expect:
  - {node: workers, state: ready, within: 10s, after: storm}
