# Rule:   A follower forwards a command to the leader, and sends it to the next leader if it cannot connect.
# Source: SwarmKit manager/state/raft/raft.go, LeaderConn; SwarmKit api/control.pb.go, pollNewLeaderConn
checks: all
cluster: {managers: 3, raft: {election: 3s..6s, heartbeat: 1s, tick: clock}}  # so that split votes are rare
services:
  www: {image: app:1}
timeline:
  - {at: 1s, label: m2, labels: {zone: a}, via: m3}
  - {at: 2s, crash: m1, how: process}
  - {at: 2100ms, create: www, via: m3}  # m3 still takes m1 for the leader
expect:
  - {node: m2, labels: {zone: a}, at: 2s}
  - {leader: none, at: 3s}
  - {service: www, running: 1}
