cluster: {managers: 4, only: raft, raft: {transport: datagrams, check_quorum: false, tick: clock, election: 1s..2s, heartbeat: 200ms, batch: false}}
timeline:
  - {at: 40s, slow: m1, by: 1523ms, for: "8.8s"}
  - {at: "43.587s", change_members: m1, add: m4, drop: m1}
  - {at: "45.112s", delay: m1, for: 5s, peers: m3, by: 2378ms}
  - {at: 44s, propose: m1, entries: 8}
  - {at: "47.361s", crash: m1, for: 400ms}
  - {at: 53s, campaign: m4}
  - {at: 49s, partition: m3, for: 500ms}
  - {at: "51.613s", partition: m1, for: 970ms}
  - {at: "52.614s", partition: m1, for: 600ms}
  - {at: 100s, propose: m2, name: probe}
seed: 33884
checks: invariants
