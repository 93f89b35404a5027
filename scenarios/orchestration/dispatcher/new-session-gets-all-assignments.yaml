# Rule:   A node that reconnects is sent all its tasks, so it starts those that are new, stops those that are gone, and
#         keeps the rest.
# Source: SwarmKit manager/dispatcher/dispatcher.go, Assignments
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}, swarm: {dispatcher_heartbeat: 20s}}
services:
  kept: {image: app:1}
  gone: {image: app:1}
  added: {image: app:1}
timeline:
  - {at: 10s, partition: w1}
  - {at: 11s, remove: gone}
  - {at: 11s, create: added}
  - {at: 12s, when: {event: SessionFailed, node: w1}, heal: w1}
expect:
  - {service: gone, running: 1, from: 10s, until: heal}
  - {service: gone, running: 0}
  - {service: added, running: 1}
  - {service: kept, started: 1}
  - {service: kept, running: 1, from: 10s}
