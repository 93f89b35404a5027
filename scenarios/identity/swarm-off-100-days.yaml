# Question: a whole swarm was off for 100 days, and certificates are valid for 90. How does it come back?
# Expect:   no node can start. A new cluster is forced on one manager, which renews its own certificate and keeps the
#           services and tokens. All other hosts leave and rejoin as new nodes.
# Source:   SwarmKit ca/config.go, node/node.go (ForceNewCluster allows an expired certificate).
duration: 101d
cluster: {managers: 3, workers: 2}
services:
  web: {image: nginx:1.27, deploy: {replicas: 5}}
timeline:
  - {at: 1m, crash: nodes, for: 100d, name: holidays}
  - {at: holidays.end + 1m, scale: web, replicas: 6, via: m1, refused: Swarm certificates have expired, name: in-vain}
  - {at: holidays.end + 5m, init_swarm: m1, force_new_cluster: true}
  - {at: holidays.end + 6m, leave: [m2, m3, w1, w2], force: true}
  - {at: holidays.end + 7m, join: [m2, m3], as: manager, name: managers-join}
  - {at: holidays.end + 8m, join: workers, name: workers-join}
expect:
  - {leader: none, from: holidays, until: init_swarm}
  - {leader: m1, within: 3s, after: init_swarm}
  - {node: nodes, state: ready, within: 10s, after: workers-join}
  - {service: web, running: 5, within: 50s, after: init_swarm}
