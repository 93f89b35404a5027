# The tasks are created in two commits, and only those of the second get the new port. The scheduler checks one task.
checks: invariants
cluster: {managers: 2, workers: 0, network: {latency: 10ms}}
services: {a: {image: "a:1"}}
timeline:
  - {at: 9s, scale: a, replicas: 210}
  - {at: 9040ms, update: a, ports: [{target: 80, published: 80, mode: host}]}
  - {at: 20s, scale: a, replicas: 2}
duration: 3m
