# `explore` found `read-after-own-commit` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, only: raft, raft: {transport: datagrams, pre_vote: true, batch: false, empty_probes: true}}
without: [read-after-own-commit]
timeline:
  - {at: 60s, change_members: m1, drop: m2}
  - {at: 60s, read: "node of event", when: {event: VoteGranted}}
  - {at: 70s, change_members: leader, drop: leader}
  - {at: 70s, change_members: m1, drop: m3}
seed: 44
duration: 90s
checks: invariants
