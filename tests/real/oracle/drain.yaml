# Question: how do tasks leave a node that is drained?
# Expect:   the steps and times of the recordings `drain`.
# Source:   recorded on a real SwarmKit cluster (1 manager, 3 workers).
duration: 14.5s
cluster:
  managers: 1
  workers: 3
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 8}
    x-sim: {pull: 0s, start: 0s, stop: 0s, on_stop: complete}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 8, state: running}, wait: 1s..1.02s, drain: w1}
  - {at: drain + 8.01s, activate: w1}
