# `explore` found `commit-own-term` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, only: raft, network: {latency: 50ms}, raft: {transport: datagrams, pre_vote: true, empty_probes: true, check_quorum: false}}
without: [commit-own-term]
timeline:
  - {at: "1.6s", campaign: m2}
  - {at: "3.1s", change_members: m2, drop: [m1, m2]}
  - {at: 3114ms, crash: m2, for: 1134ms}
seed: 22
checks: invariants
