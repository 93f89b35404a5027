# Question: which tasks come and go when a service is scaled, and how fast?
# Expect:   the steps and times of the recordings `scale`.
# Source:   recorded on a real SwarmKit cluster (1 manager, 3 workers).
duration: 21.5s
cluster:
  managers: 1
  workers: 3
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 9}
    x-sim: {pull: 0s, start: 0s, stop: 0s, on_stop: complete}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 9, state: running}, wait: 1s..1.03s, scale: web, replicas: 4, name: to4}
  - {at: to4 + 4s, scale: web, replicas: 11, name: to11}
  - {at: to11 + 4s, scale: web, replicas: 1, name: to1}
  - {at: to1 + 4s, scale: web, replicas: 0, name: to0}
  - {at: to0 + 4s, scale: web, replicas: 5, name: to5}
