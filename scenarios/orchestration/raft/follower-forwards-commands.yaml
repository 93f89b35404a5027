# Rule:   A follower forwards a command to the leader, and sends it to the next leader if the connection breaks.
# Source: SwarmKit manager/state/raft/raft.go, LeaderConn; SwarmKit api/control.pb.go, pollNewLeaderConn
checks: all
cluster: {managers: 3, swarm: {election_tick: 4}}
services:
  www: {image: app:1}
timeline:
  - {at: 1s, label: m2, labels: {zone: a}, via: m3}
  - {at: 2s, freeze: m1, for: 1s}
  - {at: 2100ms, create: www, via: m3}
  - {at: 2500ms, crash: m1, how: process}  # breaks the connection of the forwarded command
expect:
  - {node: m2, labels: {zone: a}, at: 2s}
  - {leader: none, at: 3s}
  - {service: www, running: 1}
