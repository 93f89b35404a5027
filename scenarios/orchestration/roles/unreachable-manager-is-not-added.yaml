# Rule:   The leader adds a manager to the Raft group only if it can connect to that manager.
# Source: SwarmKit manager/state/raft/raft.go, Join
checks: all
cluster: {managers: 1, workers: 1}
timeline:
  - {at: 1s, leave: w1}
  - {at: 2s, partition: w1, direction: in, port: 2377}
  - at: 3s
    join: w1
    as: manager
    refused: >-
      could not connect to prospective new cluster member using its advertised address: rpc error:
      code = DeadlineExceeded desc = context deadline exceeded while waiting for connections to become ready
  - {at: join.end + 1s, label: m1, labels: {quorum: kept}}
expect:
  - {leader: m1, from: 0s, nothing_happens: true}
