# Question: is a task that waits for resources placed as soon as they are free (github:moby/moby#32999, #36699)?
# Expect:   yes: when the removal of another service frees resources, the scheduler runs immediately.
# Source:   SwarmKit manager/scheduler (waits for 50 ms without changes, but at most 1 s).
cluster:
  managers: 1
  workers: 2
  nodes: {m1: {availability: drain}}
services:
  big: {image: big:1, deploy: {replicas: 2, resources: {reservations: {cpus: "4"}}}, x-sim: {pull: 1s, start: 200ms}}
  late: {image: late:1, deploy: {replicas: 2, resources: {reservations: {cpus: "4"}}}, x-sim: {pull: 100ms, start: 200ms}}
timeline:
  - {at: 10s, create: late}
  - {at: 30s, remove: big}
expect:
  - {service: late, pending: 2, error: insufficient resources, from: create + 2s, until: remove}
  - {service: late, running: 2, within: 3s, after: remove}
