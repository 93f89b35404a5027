# Rule:   However long the heartbeat period is, a healthy node stays READY, and a dead one is DOWN within six minutes.
# Source: SwarmKit manager/dispatcher/nodes.go, Heartbeat
checks: all
cluster: {managers: 1, workers: 1, swarm: {dispatcher_heartbeat: 55s}}
timeline:
  - {at: 3m, crash: w1}
expect:
  - {node: m1, state: ready, from: steady, nothing_happens: true}
  - {node: w1, state: down, within: 361s, after: crash}
