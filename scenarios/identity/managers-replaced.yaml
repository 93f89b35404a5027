# Question: the managers are replaced one by one while one of them is off. Can it rejoin?
# Expect:   no: its log ends before the new leader joined, and it has reached nobody whom it could ask. It stays DOWN until it
#           leaves by force and joins anew. Services are not touched.
# Source:   SwarmKit manager/state/raft/transport (who is unknown is asked for at an active peer only).
cluster: {managers: 3, workers: 2}
services:
  web: {image: nginx:1.27, deploy: {replicas: 4, placement: {constraints: [node.role == worker]}}}
timeline:
  - {at: 10s, crash: m3, for: 60s}
  - {at: 20s, join: m4, as: manager}
  - {at: 25s, join: m5, as: manager}
  - {at: 30s, demote: m1}
  - {at: 60s, demote: m2}
  - {at: 3m, leave: m3, force: true}
  - {at: 190s, join: m3, as: manager, name: anew}
expect:
  - {node: m3, state: down, from: 40s, until: anew}
  - {node: m3, state: ready, within: 5s, after: anew}
  - {service: web, running: 4, from: 10s}
