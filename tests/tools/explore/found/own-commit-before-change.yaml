# `explore` found `own-commit-before-change` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, only: raft, network: {latency: 50ms}, raft: {transport: datagrams, pre_vote: true, empty_probes: true, check_quorum: false}}
without: [own-commit-before-change]
timeline:
  - {at: "1.6s", campaign: m2}
  - {at: "3.1s", change_members: m2, drop: m3}
  - {at: 3114ms, crash: m2, for: 1134ms}
  - {at: 6s, campaign: m3}
  - {at: "6.4s", change_members: m3, drop: m2}
seed: 22
checks: invariants
