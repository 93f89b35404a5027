# Rule:   A batch of more than 200 changes is split into several transactions, all of which are committed.
# Source: SwarmKit manager/state/store/memory.go, Batch.Update
checks: all
cluster: {managers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, deploy: {replicas: 201}}
timeline:
  - {at: 40ms, remove: www}
expect:
  - {service: www, pending: 201, at: 30ms}
