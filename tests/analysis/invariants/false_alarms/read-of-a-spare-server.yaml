cluster: {managers: 5, only: raft, raft: {transport: datagrams, check_quorum: false, batch: false, fsync: 20ms..200ms, spare: [m4, m5]}}
timeline:
  - {at: 7s, read: m5}
seed: 32618
duration: 210s
checks: invariants
