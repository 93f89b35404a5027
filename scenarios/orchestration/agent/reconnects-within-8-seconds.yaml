# Rule:   A node without a manager keeps its tasks running, and tries to reconnect at least every 8 s.
# Source: SwarmKit agent/agent.go, run
checks: all
cluster:
  managers: 1
  workers: 1
  nodes: {m1: {availability: drain}}
  engine_start: 1s
  swarm: {dispatcher_heartbeat: 10s}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, stop_engine: m1, for: 3m}
  - {at: stop_engine.end + 30s, crash: m1, for: 2h}
expect:
  - {node: w1, state: ready, within: 10s, after: stop_engine.end}
  - {event: NodeRegistered, node: w1, from: crash, until: crash.end + 15s}    # an attempt under way takes up to 5 s
  - {service: www, running: 1, from: stop_engine}
  - {service: www, started: 1}
