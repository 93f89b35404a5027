# Question: what happens when a container dies by itself?
# Expect:   its task becomes FAILED. After the restart delay (5 s), a new task takes its slot on any suitable node.
# Source:   SwarmKit manager/orchestrator/restart.
cluster:
  managers: 3
  workers: 3
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 6}
    x-sim: {pull: 1s, start: 200ms}
timeline:
  - {at: steady + 2s, kill: one of web}
expect:
  - {service: web, running: 5, from: kill, until: kill + 5s}
  - {service: web, restored_within: 8s}
  - {service: web, started: 7}
