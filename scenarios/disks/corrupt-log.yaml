# Question: what happens to a manager when one record of its log is corrupt?
# Expect:   nothing until it restarts. Then the record's checksum is wrong, so the manager cannot start, and the whole node
#           stops, including its agent (`Swarm: error`). The engine does not retry. The node is marked DOWN and its tasks
#           are replaced elsewhere. It still counts as a Raft member, so the loss of one more manager costs the quorum.
# Source:   etcd server/storage/wal/decoder.go (ErrCRCMismatch); SwarmKit storage/walwrap.go ("irreparable WAL error"), node/node.go;
#           moby daemon/cluster/noderunner.go.
duration: 120s
cluster: {managers: 3, workers: 1}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, corrupt: m2, what: log}
  - {at: corrupt + 5s, scale: web, replicas: 8, name: unnoticed}
  - {at: corrupt + 15s, crash: m2, for: 2s, how: process, name: restart}
  - {at: restart.end + 40s, crash: m1, name: too-many}
expect:
  - {service: web, running: 8, within: 5s, after: unnoticed}
  - {node: m2, state: down, within: 17s, after: restart}
  - {service: web, restored_within: 30s, until: too-many}
  - {node: m2, state: down, from: restart + 17s}
  - {leader: m1, until: too-many}
  - {leader: none, from: too-many + 1s}
  - {convergence: waived}
