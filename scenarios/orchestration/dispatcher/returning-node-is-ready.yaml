# Rule:   A DOWN node becomes READY when it registers again, and is watched like before.
# Source: SwarmKit manager/dispatcher/dispatcher.go, register and markNodeReady
checks: all
cluster: {managers: 1, workers: 1}
timeline:
  - {at: 5s, crash: w1}
  - {when: {node: w1, state: down}, wait: 70s, recover: w1}
  - {at: recover + 30s, crash: w1}
expect:
  - {node: w1, state: down, at: recover}
  - {node: w1, state: ready, at: recover + 20s}
  - {node: w1, state: down}
