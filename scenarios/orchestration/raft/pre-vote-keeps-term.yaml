# Rule:   With pre-vote, a server raises its term only if it could win the election.
# Source: Raft thesis, section 9.6; etcd raft.go, campaign
checks: all
cluster: {managers: 3, only: raft, raft: {pre_vote: true, transport: datagrams, check_quorum: false}}
timeline:
  - {at: 500ms, partition: m3, for: 1s}
  - {at: 1s, campaign: m3}
  - {at: 4s, campaign: m2, name: winner}
expect:
  - {node: managers, term: 2, until: winner}
  - {leader: m2, within: 1s, after: winner}
  - {node: managers, term: 3}
