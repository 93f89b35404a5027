# Rule:   A node that is drained, paused or down gets no new task.
# Source: SwarmKit manager/scheduler/filter.go, ReadyFilter.Check
checks: all
cluster: {managers: 1, workers: 3, nodes: {m1: {availability: drain}}}
services:
  old: {image: www, deploy: {replicas: 1, placement: {constraints: [node.hostname == w2]}}}
  new: {image: www, deploy: {replicas: 4}}
timeline:
  - {at: 5s, pause: w1}
  - {at: 6s, crash: w2}
  - {when: {node: w2, state: down}, wait: 1s, create: new}
  - {at: create + 5s, remove: old}
expect:
  - {service: old, pending: 1, at: create}
  - {service: new, running: 4, nodes: w3}
  - {service: new, tasks: 0, state: shutdown}
  - {service: new, tasks: 0, state: assigned}
