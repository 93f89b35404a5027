# After an interrupted joint consensus, only m1 can be elected, and the others keep timing out before it.
cluster: {managers: 4, only: raft, raft: {transport: datagrams, check_quorum: false, spare: [m4]}}
timeline:
  - {at: 650ms, partition: m1, peers: m3, for: "1.1s"}
  - {at: 760ms, change_members: m1, add: [m4], drop: [m1, m2]}
  - {at: 830ms, campaign: m3}
  - {at: "1.3s", change_members: m1, drop: [m1, m3]}
  - {at: "2.5s", campaign: m2}
  - {at: "4.3s", partition: [m2, m4], for: 450ms}
  - {at: "4.5s", campaign: m1}
  - {at: "6.6s", partition: m1, for: 440ms}
  - {at: "6.7s", campaign: m3}
  - {at: "9.3s", partition: m3, for: "1.3s"}
  - {at: "9.4s", campaign: m1}
seed: 932310
checks: invariants
