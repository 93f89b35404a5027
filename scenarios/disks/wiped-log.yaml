# Question: what happens to a manager that loses its log and comes back under the same leader?
# Expect:   the others recognize its node ID, so it returns as the same member with an empty log. The first heartbeat refers to
#           entries that it acknowledged but no longer has, so it panics. systemd starts its engine three times, then gives up.
# Source:   SwarmKit manager/state/raft/raft.go `Join`; etcd raft log.go `commitTo`; docker.service (StartLimitBurst).
duration: 150s
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, crash: m3, for: 20s}
  - {at: crash + 1s, wipe: m3, what: raft}
  - {at: crash.end + 60s, scale: web, replicas: 6}
expect:
  - {node: m3, state: down, within: 40s, after: crash.end}
  - {service: web, running: 6, within: 5s, after: scale}
  - {leader_changes: 0}
