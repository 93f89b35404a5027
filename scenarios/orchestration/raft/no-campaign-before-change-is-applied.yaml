# Rule:   A server does not start an election while a committed membership change is not yet applied.
# Source: etcd raft.go, hup; SwarmKit manager/state/raft/raft.go, applyRemoveNode
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 50ms}
  raft: {check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, change_members: m1, drop: m1}  # each follower is told to campaign while it applies the leader's removal
  - {at: 2s, campaign: m2}
expect:
  - {node: [m2, m3], term: 2, until: campaign}
  - {leader: m2, within: 1s, after: campaign}
