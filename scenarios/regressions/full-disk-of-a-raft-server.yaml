# Question: does a Raft server that could not write its log come back when there is room again?
# Expect:   yes, 16 s later, as a manager does; two of two members are needed for a leader.
cluster: {managers: 2, only: raft}
timeline:
  - {at: 10s, disk: m2, is: full, for: 4s}
  - {at: 11s, propose: m1}
expect:
  - {leader: any, restored_within: 20s}      # m1 cannot commit without m2
