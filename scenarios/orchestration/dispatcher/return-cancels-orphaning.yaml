# Rule:   The tasks of a node that was DOWN are not orphaned if it has registered again within 24 hours.
# Source: SwarmKit manager/dispatcher/dispatcher.go, markNodeReady
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}, swarm: {dispatcher_heartbeat: 50s}}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, crash: w1, for: 3m}
expect:
  - {node: w1, state: down, at: crash + 179s}
  - {service: www, state: running, tasks: 1, from: crash + 15m, until: crash + 25h}
  - {service: www, started: 2}
