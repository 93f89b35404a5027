# Rule:   A node that fails before the first heartbeat of its session is marked DOWN too.
# Source: SwarmKit manager/dispatcher/nodes.go, Add
checks: all
cluster: {managers: 1, workers: 1, probes: exact}
timeline:
  - {at: 1ms, crash: w1}
expect:
  - {node: w1, state: down}
