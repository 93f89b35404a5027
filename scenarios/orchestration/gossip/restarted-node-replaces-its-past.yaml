# Rule:   A node that restarts before it is missed is a new member, and the endpoints of its earlier run are dropped.
# Source: Docker daemon/libnetwork/networkdb/nodemgmt.go, purgeReincarnation
checks: all
cluster: {managers: 1, workers: 1, engine_start: 100ms}
services:
  www: {image: app:1, ports: ["8080:80"], deploy: {mode: global}}
timeline:
  - {name: first, at: steady + 2s, crash: w1, for: 500ms}
  - {at: first + 3s, request: www, to: m1, rate: 10/s, for: 2s}  # w1 has no routes yet
  - {name: reboot, at: first + 45s, crash: m1, for: 200ms}  # w1 has waited 30 s for its old name
expect:
  - {node: [m1, w1], gossip: alive, at: request}
  - {node: [m1, w1], gossip: alive, at: reboot + 10s}
  - {service: www, lost: 0, nothing_happens: true}
  - {service: www, serving: 2}
