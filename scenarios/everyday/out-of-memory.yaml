# Question: what happens when services with limits but no reservations end up on one node?
# Expect:   the scheduler finds room, but memory runs out. The kernel keeps killing containers, and the node stays READY.
# Source:   SwarmKit's resource filter counts reservations only; moby#29941.
duration: 2m
cluster: {managers: 1, workers: 1}
services:
  jvm:
    image: shop/jvm:1
    deploy: {replicas: 4, resources: {limits: {memory: 3G}}}
    x-sim: {memory: 2500M}
timeline:
  - {at: 10s, crash: w1}
expect:
  - {service: jvm, running: 4, from: 5s, until: crash}
  - {service: jvm, running: 3, within: 40s, after: crash}
  - {service: jvm, tasks: 5.., state: failed}
  - {node: m1, state: ready}
  - {violates: applications}
  - {violates: convergence}
