# Rule:   A status that was lost on its way, or with the manager that received it, is reported in the next session.
# Source: SwarmKit agent/worker.go, reportAllStatuses
checks: all
cluster:
  managers: 1
  workers: 1
  nodes: {m1: {availability: drain}}
  swarm: {dispatcher_heartbeat: 30s}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, partition: w1}
  - {at: partition + 1s, kill: www.1}
  - {at: kill, when: {event: SessionFailed, node: w1}, heal: w1}
  - {at: heal + 1s, when: {service: www, running: 1}, wait: 2s, exit: www.1}
  - {at: exit + 30ms, crash: m1, for: 1s}
expect:
  - {service: www, state: running, tasks: 1, from: partition, until: heal}
  - {service: www, state: failed, tasks: 1, within: 8s, after: heal}
  - {service: www, state: complete, tasks: 1}
  - {service: www, running: 1}
