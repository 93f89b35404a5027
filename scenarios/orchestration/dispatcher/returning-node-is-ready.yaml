# Rule:   A DOWN node becomes READY when it registers again, and is watched like before.
# Source: SwarmKit manager/dispatcher/dispatcher.go
checks: all
cluster: {managers: 1, workers: 1}
timeline:
  - {at: 5s, crash: w1, for: 90s, name: first}
  - {at: first.end + 30s, crash: w1}
expect:
  - {node: w1, state: down, at: first + 89s}
  - {node: w1, state: ready, at: first.end + 20s}
  - {node: w1, state: down}
