# Rule:   A node is told when its node object changes, so a promoted worker becomes a manager without a new session.
# Source: SwarmKit manager/dispatcher/dispatcher.go, Session
checks: all
cluster: {managers: 1, workers: 1}
timeline:
  - {at: 5s, promote: w1}
expect:
  - {node: w1, role: manager, within: 20s, after: promote}
