# Rule:   A new leader finishes a demotion that the previous leader began, even if that node never changes again.
# Source: SwarmKit manager/role_manager.go, Run
checks: all
cluster: {managers: 3}
timeline:
  - {at: 1s, crash: m3}
  - {at: 2s, when: {node: m3, state: down}, demote: m3}
  - {at: demote + 1s, stop_engine: m1, for: 1s}  # m3 has left the Raft group, but its role is not written yet
expect:
  - {node: m3, role: worker, within: 2m, after: stop_engine.end}
