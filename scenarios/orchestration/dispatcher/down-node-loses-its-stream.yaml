# Rule:   The dispatcher ends the session of a node that it marks DOWN, so the agent need not wait for a timeout.
# Source: SwarmKit manager/dispatcher/dispatcher.go, markNodeNotReady and Session
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1, swarm: {dispatcher_heartbeat: 600ms}}
timeline:
  - {at: 5s, delay: w1, direction: out, by: 10s, for: 10s}
  - {when: {event: SessionFailed}, label: w1, labels: {session: ended}}
expect:
  # The grace period is at most 3.3 s, and a heartbeat times out after 5 s.
  - {node: w1, labels: {session: ended}, within: 4s, after: delay}
  - {node: w1, state: ready}
