# Rule:   The role manager retries each demotion until it is finished, so even a dead manager becomes a worker.
# Source: SwarmKit manager/role_manager.go, Run
checks: all
cluster: {managers: 4}
timeline:
  - {at: 1s, crash: m4}
  - {at: 2s, when: {node: m4, state: down}, demote: m4, name: first}  # only the timer can finish it
  - {at: first + 11s, crash: m3, name: again}
  - {at: again + 1s, when: {node: m3, state: down}, demote: m3, name: second}
expect:
  - {node: m4, role: worker, within: 10s, after: first}  # Docker needs 3 s to drop a dead member
  - {node: m3, role: worker, within: 10s, after: second}
