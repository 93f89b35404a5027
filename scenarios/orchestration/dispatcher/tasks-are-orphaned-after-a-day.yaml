# Rule:   The unfinished tasks of a node that has been DOWN for 24 hours are orphaned, and its finished tasks are not.
# Source: SwarmKit manager/dispatcher/dispatcher.go, markNodeNotReady and moveTasksToOrphaned
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}, swarm: {dispatcher_heartbeat: 50s}}
services:
  www: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, kill: www}
  - {at: kill + 1s, when: {service: www, running: 1}, wait: 2s, crash: w1}
expect:
  - {service: www, state: running, tasks: 1, at: crash + 23h50m}
  - {service: www, state: running, tasks: 0, at: crash + 24h10m}
  - {service: www, state: failed, tasks: 1, at: crash + 24h10m}
  - {service: www, running: 0}
