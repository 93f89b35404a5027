# Question: two of three managers are lost, and a new cluster is forced on the third. What if an old one comes back?
# Expect:   services, nodes and tokens are kept, and there is a new leader within seconds. A returning manager learns
#           from its first message that it was removed, stops its manager component, and rejoins half a minute later.
# Source:   SwarmKit manager/state/raft/storage.go (ForceNewCluster), node/node.go.
cluster: {managers: 3, workers: 2}
services:
  web: {image: nginx:1.27, deploy: {replicas: 6}}
timeline:
  - {at: 10s, crash: m2, for: 3m, name: returns}
  - {at: 10s, crash: m3, name: gone}
  - {at: 45s, scale: web, replicas: 7, refused: The swarm does not have a leader, name: in-vain}
  - {at: 60s, init_swarm: m1, force_new_cluster: true, name: force}
  - {at: 130s, scale: web, replicas: 8, name: more}
expect:
  - {leader: none, from: 40s, until: force}
  - {leader: m1, within: 3s, after: force}
  - {service: web, running: 8, within: 60s, after: more}
  - {node: m2, state: ready, within: 60s, after: returns.end}
