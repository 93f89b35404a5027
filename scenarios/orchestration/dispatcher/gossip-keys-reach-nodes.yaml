# Rule:   Each rotation of the gossip keys is sent to the nodes, so one that joins days later can gossip with them.
# Source: SwarmKit manager/dispatcher/dispatcher.go, Run and Session
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1}
timeline:
  - {at: 49h, join: w2}
expect:
  - {node: [w1, w2], gossip: alive, at: join + 2m}
