# Question: can the last member of a Raft group be removed?
# Expect:   no, because a group without members could never make progress again.
cluster: {managers: 1, only: raft}
timeline:
  - {at: 1s, change_members: m1, drop: m1, refused: removed all voters}
