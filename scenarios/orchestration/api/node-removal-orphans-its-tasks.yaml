# Rule:   Removing a node marks its unfinished tasks as orphaned, and puts its certificate on the blacklist.
# Source: SwarmKit manager/controlapi/node.go, RemoveNode and orphanNodeTasks
checks: all
cluster: {managers: 1, workers: 1}
services:
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, remove_node: w1, force: true}
  - {when: {event: TaskChanged, node: w1, now: ORPHANED}, label: m1, labels: {orphaned: seen}}
  - {when: {event: ConnectionRefused, node: w1}, label: m1, labels: {refused: seen}, name: refusal}
expect:
  - {node: m1, labels: {refused: seen}, within: 20s, after: remove_node}
  - {node: m1, labels: {orphaned: seen}, within: 1s, after: remove_node}
  - {service: agent, state: running, tasks: 1, from: remove_node + 1s}
