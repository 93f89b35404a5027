# Question: how does a new leader repair logs that lack entries, have extra ones, or both?
# Expect:   `top` wins term 8, although c and d refuse their votes, and every log becomes a copy of its own.
# Source:   Raft section 5.3, Figure 7.
duration: 2s
cluster:
  managers: [top, a, b, c, d, e, f]
  raft:
    rules: textbook
    logs:
      top: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6]
      a: [1, 1, 1, 4, 4, 5, 5, 6, 6]
      b: [1, 1, 1, 4]
      c: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6]
      d: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7]
      e: [1, 1, 1, 4, 4, 4, 4]
      f: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3]
timeline:
  - {at: 10ms, campaign: top}
expect:
  - {event: BecameLeader, node: top, term: 8, count: 1}
  - {event: VoteRefused, node: [c, d], count: 2}
  - {node: managers, committed: [i1t1, i2t1, i3t1, i4t4, i5t4, i6t5, i7t5, i8t6, i9t6, i10t6], at: end}
