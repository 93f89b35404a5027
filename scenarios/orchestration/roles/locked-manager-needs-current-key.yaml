# Rule:   While autolock is on, a restarted manager stays locked until it gets the current unlock key.
# Source: SwarmKit manager/manager.go, updateKEK; moby daemon/cluster/swarm.go, UnlockSwarm
checks: all
cluster: {managers: 1}
timeline:
  - {at: 1s, update_swarm: default, autolock: true}
  - {at: 2s, unlock_key: show, name: old}
  - {at: 3s, unlock_key: rotate, name: new}
  - {at: 4s, update_swarm: default, task_history_limit: 3}  # other updates keep the key
  - {at: 5s, stop_engine: m1, for: 1s, name: locked}
  - {at: 15s, label: m1, labels: {zone: a}, via: m1, refused: needs to be unlocked}
  - {at: 16s, unlock_swarm: m1, key: old, refused: invalid key provided}
  - {at: 17s, unlock_swarm: m1, key: new}
  - {at: 25s, update_swarm: default, autolock: false}
  - {at: 26s, stop_engine: m1, for: 1s}
  - {at: 40s, label: m1, labels: {zone: a}}
expect:
  - {leader: none, from: locked + 1s, until: 17s}
  - {leader: m1}
