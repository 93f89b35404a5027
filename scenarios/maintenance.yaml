# Question: can the workers be drained and rebooted one at a time, while the service keeps running?
# Expect:   yes. Each worker is empty when its engine stops, and at least three of the six replicas always run.
# Source:   SwarmKit manager/orchestrator/replicated; Docker: drain a node on the swarm.
cluster:
  managers: 1
  workers: 3
  nodes: {m1: {availability: drain}}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 6}
timeline:
  - at: steady + 5s
    for_each: workers
    do:
      - {drain: each}
      - {wait: 15s, stop_engine: each, for: 25s, name: reboot}
      - {wait: 15s, activate: each}
expect:
  - {node: drain.target, running: 0, within: 15s, after: drain}
  - {node: reboot.target, state: ready, within: 15s, after: reboot.end}
  - {service: web, running: 3.., from: steady}
  - {service: web, restored_within: 15s}
