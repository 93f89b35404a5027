# Question: the managers are replaced one by one while one of them is off. Can it rejoin?
# Expect:   no. Its log ends before the new leader joined, and it has not reached any peer that could give it the
#           leader's address. It stays DOWN until it leaves by force and joins again. Services are not affected.
# Source:   SwarmKit manager/state/raft/transport (an unknown member is looked up only through an active peer).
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
