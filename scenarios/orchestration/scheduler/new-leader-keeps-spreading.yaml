# Rule:   A new leader counts the tasks that already run when it spreads new ones.
# Source: SwarmKit manager/scheduler/scheduler.go, setupTasksList and buildNodeSet
checks: all
pins: [choose, handle]
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}, w2: {availability: pause}}}
services:
  www: {image: www, deploy: {replicas: 3}}
timeline:
  - {at: 5s, activate: w2}
  - {at: 10s, crash: leader}
  - {at: 80s, scale: www, replicas: 6}
expect:
  - {service: www, running: 3, nodes: workers, per: node}
