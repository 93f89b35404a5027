cluster: {managers: 5, only: raft, raft: {transport: datagrams, check_quorum: false, tick: clock, election: 1s..2s, heartbeat: 200ms, batch: false, spare: [m2, m3, m4, m5]}}
timeline:
  - {at: 50s, change_members: m1, add: m2}
  - {at: 53s, change_members: [m1, m2], drop: m1}
  - {at: 60s, crash: m1, for: 1s}
  - {at: 80s, change_members: leader, add: [m1, m4], drop: [m2, m3]}
seed: 60396
duration: 210s
checks: invariants
