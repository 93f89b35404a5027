# Question: does a Raft server that could not write its log come back when there is room again?
# Expect:   yes, 16 s later, like a manager. There are only two members, so a leader needs both.
cluster: {managers: 2, only: raft}
timeline:
  - {at: 10s, disk: m2, is: full, for: 4s}
  - {at: 11s, propose: m1}
expect:
  - {leader: any, from: disk + 90s, nothing_happens: true}      # without m2, m1 would have stepped down by now
