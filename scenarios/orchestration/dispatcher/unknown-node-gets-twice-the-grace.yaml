# Rule:   A node that does not register with a new leader is marked DOWN after six heartbeat periods of the swarm.
# Source: SwarmKit manager/dispatcher/nodes.go, AddUnknown
checks: all
pins: [grace, unknown_period]
cluster: {managers: 1, workers: 1, swarm: {dispatcher_heartbeat: 10s}}
timeline:
  - {at: 5s, crash: w1}
  - {at: 5s, crash: m1, for: 2s}
  - {at: 6s, when: {event: LeadershipGained}, wait: 1s, label: m1, labels: {led: again}, name: elected}
expect:
  - {node: w1, state: down, within: 48s..72s, after: elected}
  - {event: NodeChanged, node: w1, state: DOWN, message: 'heartbeat failure for node in "unknown" state'}
