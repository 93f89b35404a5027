# Question: does a manager learn of its demotion from a peer that has since rejoined with another Raft ID?
# Expect:   yes. A removed member is told of its removal, no matter which Raft ID its message was addressed to.
cluster: {managers: 3, workers: 0}
timeline:
  - {at: 20s, stop_engine: m1, for: 200s}
  - {at: 80s, demote: m1}
  - {at: 83s, demote: m2}
  - {at: 100s, promote: m2}
  - {at: 110s, demote: leader}
seed: 18039
checks: invariants
