# Question: what becomes of a manager whose log is damaged?
# Expect:   the steps and times of the recordings: one attempt to start, and the whole node is DOWN.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
# Note:     When the node's missing heartbeats are noticed is chance, and whether the worker's session went through m3: then it
#           registers again.
duration: 21.5s
cluster: {managers: 3, workers: 1, engine_start: 0s}  # `for` includes the recorded start
services:
  web:
    image: web:1
    deploy: {replicas: 4, restart_policy: {delay: 2s}}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 4, state: running}, wait: 1s..1.03s, crash: m3, how: process, for: 2.2s}
  - {at: crash + 1s, corrupt: m3}
