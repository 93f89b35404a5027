# Question: why does a leader not commit an entry of an earlier term by counting replicas?
# Expect:   Figure 8 of the Raft paper, step by step. s1's entry is on s1 and s2 (a). s5 leads, writes its own in the
#           same place, and dies (b). s1 leads again, brings its old entry to a majority, commits it, and dies (c). s5
#           is elected by the others, for its last entry is of a later term, and overwrites what was committed (d).
#           Without the empty entry of a new leader, which would hide this.
# Source:   Raft section 5.4.2, Figure 8.
without: [commit-own-term, empty-entry]
duration: 6s
cluster:
  managers: [s1, s2, s3, s4, s5]
  only: raft
  network: {latency: 50ms}
  raft: {check_quorum: false, fsync: 0s}
timeline:
  - {at: 900ms, partition: s1, peers: [s3, s4, s5], for: 1s}
  - {at: 1s, propose: s1, value: a}                    # (a) on s1 and s2
  - {at: 1200ms, crash: s1, how: process, for: 800ms}
  - {at: 1300ms, campaign: s5}                         # (b) elected by s3, s4, s5
  - {at: 1450ms, partition: s5, direction: out, for: 400ms}
  - {at: 1600ms, propose: s5, value: b}                #     on s5 alone
  - {at: 1800ms, crash: s5, how: process, for: 2s}
  - {at: 2100ms, campaign: s1}                         # (c) in term 3, in which s3 and s4 have voted
  - {at: 2400ms, campaign: s1}                         #     in term 4: elected
  - {at: 2770ms, partition: s1, direction: out}        #     its entry is on s1, s2, s3, s4; that it is committed, nobody hears
  - {at: 3500ms, crash: s1}
  - {at: 4s, campaign: s5}                             # (d) in term 4
  - {at: 4300ms, campaign: s5}                         #     in term 5: elected
expect:
  - {violates: raft safety}
  - {node: [s1, s2, s3, s4], log: [a], at: 3400ms}
  - {node: [s2, s3, s4, s5], log: [b], at: end}
  - {convergence: waived}
