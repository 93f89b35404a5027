# Question: is a narrow range of election timeouts worth it?
# Expect:   with 150 to 155 ms, half of the elections take more than 0.45 s, because the servers time out together.
# Source:   Howard and others, "Raft Refloated: Do We Have Consensus?" (OSR 49(1), 2015); its simulator's set-up.
#           `swarmsim experiment V3` varies the range and the timers of candidates.
duration: 20s
cluster:
  managers: 5
  only: raft
  network: {latency: normal 5ms 3ms}
  raft:
    rules: refloated
    tick: clock
    election: 150ms..155ms
    heartbeat: 75ms
    check_quorum: false
    fsync: 0s
    behind: {m5: 1}                                            # four of the five can win
  probes: exact
timeline:                                                      # all timers start together, with no leader
  - {at: 0s, crash: managers, for: 1ms, name: power-cut}
expect:
  - {leader: none, from: 0s, until: power-cut.end + 150ms}     # no timer has expired yet
  - {leader: any, within: 150ms..15s, after: power-cut.end}
  - {convergence: waived}                                      # the run ends before a swarm's quiet time
