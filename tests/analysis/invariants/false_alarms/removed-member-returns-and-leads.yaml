cluster: {managers: 5, only: raft, raft: {tick: clock, election: 1s..2s, heartbeat: 200ms}}
timeline:
  - {at: 10s, crash: [m1, m3], for: 600ms}
  - {at: 20s, change_members: m5, drop: leader}
  - {at: 40s, loss: m4, for: 4s, share: "92%"}
  - {at: 40s, change_members: [m5, m4], add: m5}
seed: 22703
duration: 140s
checks: invariants
