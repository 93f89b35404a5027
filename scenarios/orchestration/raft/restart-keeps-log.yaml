# Rule:   A server that restarts keeps its log, so a committed entry survives a power cut of the whole cluster.
# Source: Raft paper, Figure 2; SwarmKit manager/state/raft/storage.go, loadAndStart
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 50ms}
  raft: {check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, propose: m1, value: a}
  - {at: 1120ms, crash: managers, for: 500ms}  # only m1 knows that the entry is committed
  - {at: 2s, campaign: m2}
expect:
  - {node: m1, committed: [a], at: 1110ms}
  - {node: managers, committed: [a], at: 3s}
