# Question: how often does an election end without a winner?
# Expect:   one election in nineteen, if one of five servers is down and the latency is a tenth of the timeout range.
# Source:   Ongaro's thesis, section 9.2 and its formula; `swarmsim experiment V1` varies servers, failures and latency.
duration: 10s
cluster:
  managers: 5
  only: raft
  network: {latency: 15ms}                                     # the range is 150 ms
  raft: {rules: paper, tick: clock, election: 150ms..300ms, heartbeat: 50ms, check_quorum: false, fsync: 0s}
  probes: exact
timeline:                                                      # all timers start together, with no leader
  - {at: 0s, crash: managers, for: 1ms, name: power-cut}
  - {at: 0s, crash: m5, name: failure}
expect:
  - {leader: none, from: 0s, until: power-cut.end + 150ms}     # no timer has expired yet
  - {leader: any, within: 180ms..5s, after: power-cut.end}     # at least one timeout and one round trip
  - {convergence: waived}                                      # the run ends before a swarm's quiet time
