# Question: what happens when a manager leaves the swarm by force, without being demoted first?
# Expect:   no manager is notified. m3 is DOWN 8 to 17 s later but stays a Raft member, so the next failure costs the quorum.
# Source:   moby daemon/cluster/swarm.go `Leave`; Docker's documentation asks for `docker node demote` first.
duration: 210s
cluster: {managers: 3, workers: 3}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 6}
    x-sim: {pull: 1s..2s, start: 200ms}
timeline:
  - {at: steady + 5s, name: asked, leave: m3, refused: participating as a manager}
  - {at: asked.end + 1s, name: goes, leave: m3, force: true}
  - {at: goes + 30s, name: too-late, remove_node: m3, refused: is a member of the raft cluster}
  - {at: goes + 40s, crash: m2, for: 30s}
expect:
  - {node: m3, state: down, within: 8s..17s, after: goes}
  - {service: web, restored_within: 25s, until: crash}
  - {leader: m1, from: goes, until: crash + 5s}
  - {leader: none, from: crash + 25s, until: crash.end}
  - {leader: any}
