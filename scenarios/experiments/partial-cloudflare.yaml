# Question: what if one follower cannot reach the leader, and another can reach both?
# Expect:   s1 and s3 depose each other for ever, 230 times a minute; six hours of it at Cloudflare in November 2020.
# Source:   Cloudflare, "A Byzantine failure in the real world" (2020). `swarmsim experiment V5` adds PreVote and CheckQuorum.
duration: 61s
cluster:
  managers: [s3, s1, s2]
  only: raft
  network: {latency: 5ms}
  raft: {rules: paper, tick: clock, election: 150ms..300ms, heartbeat: 50ms, check_quorum: false, fsync: 0s}
  probes: exact
without: [empty-entry]      # as in the basic algorithm, a new leader does not append an empty entry
timeline:
  - {at: 1s, partition: s1, peers: s3, name: cut}                # what is left: 1-2, 2-3
expect:
  - {leader_changes: 120.., from: cut}
  - {convergence: waived}
