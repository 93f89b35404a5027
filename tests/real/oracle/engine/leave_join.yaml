# Question: what becomes of the tasks of a worker that leaves, and joins again?
# Expect:   the steps and times of the recordings.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
# Note:     When the node's missing heartbeats are noticed is chance.
duration: 23s
cluster: {managers: 1, workers: 2}
services:
  web:
    image: web:1
    deploy: {replicas: 6}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 6, state: running}, wait: 1s..1.03s, leave: w1}
  - {at: leave.end + 2s, join: w1}
