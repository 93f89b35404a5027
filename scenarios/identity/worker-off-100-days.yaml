# Question: what happens to a worker that was off for longer than its certificate is valid?
# Expect:   its engine starts, but its swarm node does not. The host must leave the swarm and rejoin as a new node.
# Source:   moby daemon/cluster/errors.go, SwarmKit ca/config.go.
duration: 101d
cluster: {managers: 3, workers: 2}
services:
  web: {image: nginx:1.27, deploy: {replicas: 4}}
timeline:
  - {at: 1m, crash: w2, for: 100d, name: holidays}
  - {at: holidays.end + 10m, leave: w2}
  - {at: holidays.end + 11m, join: w2, name: again}
expect:
  - {service: web, restored_within: 25s}
  - {node: w2, state: down, from: holidays + 20s, until: again}
  - {node: w2, state: ready, within: 5s, after: again}
