# Question: how do a service's tasks end when it is removed?
# Expect:   the steps and times of the recordings `remove_service`.
# Source:   recorded on a real SwarmKit cluster (1 manager, 2 workers).
duration: 6.5s
cluster:
  managers: 1
  workers: 2
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 4}
    x-sim: {pull: 0s, start: 0s, stop: 0s, on_stop: complete}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 4, state: running}, wait: 20ms..50ms, remove: web}
