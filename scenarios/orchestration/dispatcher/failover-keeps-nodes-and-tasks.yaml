# Rule:   When the leader dies, the other nodes register with the new one, keep their tasks and get new ones.
# Source: SwarmKit manager/dispatcher/dispatcher.go, markNodesUnknown and register
checks: all
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  www: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, crash: m1}
  - {at: crash + 70s, kill: www}
expect:
  - {service: www, running: 2, from: steady, until: kill}
  - {service: www, started: 4}
  - {node: [m2, m3, w1, w2], state: ready}
  - {node: m1, state: down}
