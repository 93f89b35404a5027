# `explore` found `pre-vote` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 4, only: raft, raft: {transport: datagrams, pre_vote: true, spare: [m4]}}
without: [pre-vote]
timeline:
  - {at: 5s, campaign: m3}
seed: 14
checks: invariants
