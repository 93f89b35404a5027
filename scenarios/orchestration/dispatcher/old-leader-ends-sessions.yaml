# Rule:   A manager that loses leadership ends its sessions, so nodes register again before their next heartbeat.
# Source: SwarmKit manager/dispatcher/dispatcher.go, Stop and Session
checks: all
cluster: {managers: 3, workers: 3, swarm: {dispatcher_heartbeat: 5m}}
timeline:
  - {at: 5s, freeze: leader, for: 30s}
expect:
  - {node: nodes, state: ready, from: freeze.end + 30s}
