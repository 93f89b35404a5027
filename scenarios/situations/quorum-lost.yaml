# Question: what can a swarm do without a quorum, and what after it is back?
# Expect:   containers keep running, nothing can be written, and the leader steps down 10 to 20 s after the loss. Once a
#           leader is elected, all nodes are UNKNOWN until they register. A restarted engine stops the containers that
#           kept running without it, and they are replaced on the same node.
# Source:   SwarmKit manager/state/raft (CheckQuorum), manager/dispatcher; moby daemon/daemon.go (restore).
duration: 150s
cluster: {managers: 3, workers: 2}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 6}
    x-sim: {pull: 0s, start: 0s, stop: 0s}
timeline:
  - {at: 200ms, create: web}
  - {at: 2.5s, crash: followers, how: process, for: 40s}
  - {at: 6s, scale: web, replicas: 8, refused: "rpc error"}
expect:
  - {leader: m1, from: crash, until: crash + 9s, nothing_happens: true}
  - {leader: none, from: crash + 20s, until: crash.end}
  - {service: web, running: 6, from: crash, until: crash.end}
  - {service: web, running: 6..8}                 # the refused command may be in the new leader's log
  - {node: nodes, state: ready}
