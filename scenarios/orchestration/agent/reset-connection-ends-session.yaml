# Rule:   A node whose connection to its manager is reset registers again without waiting for its next heartbeat.
# Source: SwarmKit agent/session.go, listen and agent/agent.go, run
checks: all
cluster: {managers: 1, workers: 3, engine_start: 1s, swarm: {dispatcher_heartbeat: 50s}}
timeline:
  - {at: 2s, crash: m1, how: process, for: 1s}
expect:
  - {event: NodeRegistered, node: workers, count: 3, from: crash, until: crash.end + 12s}
