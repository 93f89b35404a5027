# Rule:   A longer `dispatcher_heartbeat` lengthens the grace period from each node's next heartbeat on.
# Source: SwarmKit manager/dispatcher/nodes.go, updatePeriod and Heartbeat
checks: all
cluster: {managers: 1, workers: 1}
timeline:
  - {at: 5s, update_swarm: default, dispatcher_heartbeat: 50s}
  - {at: 12s, crash: w1}
expect:
  - {node: w1, state: ready, until: crash + 35s}
  - {node: w1, state: down}
