# Question: does a new leader take over, and replace the dead one's tasks, as on a real cluster?
# Expect:   the steps and times of the recordings `leader_crash`.
# Source:   recorded on a real SwarmKit cluster (3 managers, 3 workers).
duration: 60s
cluster:
  managers: 3
  workers: 3
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 12}
    x-sim: {pull: 0s, start: 0s, stop: 0s, on_stop: complete}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 12, state: running}, wait: 2s..2.04s, crash: leader, how: process}
