# Question: what happens to the tasks of a worker whose engine is restarted before anybody counts it as down?
# Expect:   the steps and times of the recordings `worker_quick_restart`.
# Source:   recorded on a real SwarmKit cluster (1 manager, 3 workers).
duration: 34.5s
cluster:
  managers: 1
  workers: 3
  engine_start: 0s  # SwarmKit ran without an engine
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 8}
    x-sim: {pull: 0s, start: 0s, stop: 0s, on_stop: complete}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 8, state: running}, wait: 2s..2.04s, crash: w1, how: engine, for: 2s}
