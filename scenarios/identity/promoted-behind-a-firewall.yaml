# Question: a third manager lets a swarm survive the loss of one. What if a firewall separates the third from the
#           leader?
# Expect:   it gets a manager certificate, but the leader cannot connect back to its port 2377, so it does not become a Raft
#           member. Its node keeps restarting, and if another manager fails there is no leader. It joins once the port is open.
# Source:   SwarmKit manager/state/raft/raft.go (Join), moby daemon/cluster/noderunner.go.
cluster: {managers: 2, workers: 3}
services:
  web: {image: nginx:1.27, deploy: {replicas: 6}}
timeline:
  - {at: 10s, partition: w1, peers: m1, port: 2377, for: 3m, name: firewall}
  - {at: 60s, promote: w1, via: m2}
  - {at: 2m, crash: m2, for: 30s, name: too-early}
  - {at: 5m, crash: m2, for: 60s, name: later}
expect:
  - {leader: none, from: too-early + 20s, until: too-early.end}
  - {leader: [m1, w1], from: later + 20s, until: later.end}
  - {node: w1, state: ready}
  - {service: web, running: 6}
