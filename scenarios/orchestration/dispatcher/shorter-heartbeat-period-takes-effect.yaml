# Rule:   A shorter `dispatcher_heartbeat` shortens the grace period, without costing a healthy node its session.
# Source: SwarmKit manager/dispatcher/nodes.go, updatePeriod and Heartbeat
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1, swarm: {dispatcher_heartbeat: 20s}}
timeline:
  - {at: 5s, update_swarm: default, dispatcher_heartbeat: 2s}
  - {at: 40s, crash: w1}
expect:
  - {node: w1, state: ready, until: crash}
  - {node: w1, state: down, within: 10s, after: crash}
