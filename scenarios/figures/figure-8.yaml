# Question: why may a leader not commit an entry of an earlier term by counting replicas?
# Expect:   s1 commits index 2 of term 2, and s5 overwrites it. Steps (a) to (d) are the logs at 0s, 1s, 2s and the end.
# Source:   Raft section 5.4.2, Figure 8.
without: [commit-own-term, empty-entry]
duration: 4s
cluster:
  managers: [s1, s2, s3, s4, s5]
  raft: {rules: textbook, election: 10s..20s, logs: {s1: [1, 2], s2: [1, 2], s3: [1], s4: [1], s5: [1]}}
timeline:
  - {at: 100ms, campaign: s5}  # (b) s5 wins term 3, and its entry reaches nobody
  - {when: {event: BecameLeader, node: s5}, partition: s5, for: 1s}
  - {at: 500ms, propose: s5, value: b}
  - {at: 1100ms, crash: [s4, s5], for: 1100ms}
  - {at: 1200ms, campaign: s1}  # (c) s1 wins term 4, copies index 2 to s3, and commits it
  - {name: silence, when: {event: EntriesAppended, node: s3}, partition: s1, direction: out}
  - {at: 1500ms, propose: s1, value: c}
  - {at: 2100ms, crash: s1}
  - {at: 2500ms, campaign: s5}  # (d) s5 loses term 4, and wins term 5
  - {at: 3s, campaign: s5}
expect:
  - {node: s1, committed: [i1t1, i2t2], at: 2s}
  - {node: [s2, s3, s4, s5], committed: [i1t1, b], at: end}
  - {violates: leader completeness}
  - {violates: state machine safety}
  - {convergence: waived}
