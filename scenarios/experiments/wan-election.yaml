# Question: how long does it take servers on different continents to elect a leader?
# Expect:   with one of five servers down, 0.47 s on average. One election in a thousand takes 1.5 s.
# Source:   Ongaro's thesis, section 9.3, simulated there by AvailSim; `swarmsim experiment V2` varies failures and logs.
duration: 20s
cluster:
  managers: 5
  only: raft
  network: {latency: 30ms..40ms}
  raft: {rules: paper, tick: clock, election: 300ms..600ms, heartbeat: 150ms, check_quorum: false, fsync: 0s}
  probes: exact
timeline:                                                      # all timers start together, with no leader
  - {at: 0s, crash: managers, for: 1ms, name: power-cut}
  - {at: 0s, crash: m5, name: failure}
expect:
  - {leader: none, from: 0s, until: power-cut.end + 300ms}     # no timer has expired yet
  - {leader: any, within: 360ms..8s, after: power-cut.end}     # at least one timeout and one round trip
  - {convergence: waived}                                      # the run ends before a swarm's quiet time
