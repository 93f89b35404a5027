# Rule:   Among the nodes with equally many tasks of its service, a task goes to the one with the fewest tasks in total.
# Source: SwarmKit manager/scheduler/scheduler.go, scheduleTaskGroup
checks: all
pins: [choose, handle]
cluster: {managers: 1, workers: 2}
services:
  load: {image: load, deploy: {replicas: 8, placement: {constraints: [node.hostname != w2]}}}
  gone: {image: load, deploy: {replicas: 5, placement: {constraints: [node.hostname == w2]}}}
  a: {image: app}
  b: {image: app}
  c: {image: app}
  d: {image: app, deploy: {replicas: 3}}
timeline:
  - {at: 5s, scale: gone, replicas: 0}
  - {at: 10s, create: a}
  - {at: 11s, create: b}
  - {at: 12s, create: c}
  - {at: 13s, create: d}
  - {at: 14s, scale: d, replicas: 4}
expect:
  - {node: w2, running: 5}
  - {service: d, running: 2, nodes: w2}
