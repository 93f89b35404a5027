# Rule:   Forcing a new cluster makes a manager the only member of the Raft group, with the state that it had.
# Source: SwarmKit manager/state/raft/storage.go, loadAndStart
checks: all
cluster: {managers: 2}
timeline:
  - {at: 1s, label: m1, labels: {zone: a}}
  - {at: 1s, join_token: worker, name: old}
  - {at: 2s, crash: m2}
  - {at: 3s, init_swarm: m1, force_new_cluster: true}  # Docker waits 5 s for the dead manager
  - {at: 15s, join: w1, token: old}
expect:
  - {leader: m1, from: init_swarm + 10s}
  - {node: m1, labels: {zone: a}}
  - {node: w1, state: ready}
