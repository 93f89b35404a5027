# Rule:   A new leader marks each node UNKNOWN until it registers, but leaves a DOWN node DOWN.
# Source: SwarmKit manager/dispatcher/dispatcher.go, markNodesUnknown
checks: all
cluster: {managers: 1, workers: 3}
timeline:
  - {at: 5s, crash: w1}
  - {when: {node: w1, state: down}, wait: 2s, crash: w2, name: second}
  - {at: second, crash: m1, for: 2s}
  - {at: second + 1s, when: {event: LeadershipGained}, label: m1, labels: {led: again}, wait: 3s, name: elected}
expect:
  - {node: w1, state: down, from: second}
  - {node: w2, state: unknown, at: elected}
  - {node: w2, state: down}
  - {node: [m1, w3], state: ready}
