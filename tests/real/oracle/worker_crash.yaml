# Question: does the swarm notice a dead worker, and mend it, as a real cluster does?
# Expect:   the steps and times of the recordings `worker_crash`.
# Source:   recorded on a real SwarmKit cluster (3 managers, 3 workers).
duration: 47.6s
cluster:
  managers: 3
  workers: 3
  engine_start: 0s  # SwarmKit ran without an engine
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 12}
    x-sim: {pull: 0s, start: 0s, stop: 0s, on_stop: complete}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 12, state: running}, wait: 2s..2.04s, crash: w1, how: process, for: 30s}
