# Rule:   A node that joins an overlay network exchanges endpoints with its members, also if it has left it before.
# Source: Docker daemon/libnetwork/networkdb/networkdb.go, JoinNetwork
checks: all
cluster: {managers: 1, workers: 1}
networks: {back: {}}
services:
  api: {image: app:1, networks: [back], deploy: {mode: global, placement: {constraints: [node.role == manager]}}}
  client: {image: app:1, networks: [back], deploy: {mode: global}}
timeline:
  - {at: steady + 2s, drain: w1}
  - {at: drain + 10s, activate: w1}
  - {at: activate + 5s, request: api, from: client, rate: 10/s, for: 2s}
expect:
  - {service: client, serving: 2, at: drain}
  - {service: client, serving: 2, at: request}
  - {service: api, lost: 0, nothing_happens: true}
