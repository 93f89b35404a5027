# Question: how long does a container run on that is no longer wanted?
# Expect:   the steps and times of the recordings: a second, then it is told to stop.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
duration: 9.76s
cluster: {managers: 1, workers: 2}
services:
  web:
    image: web:1
    deploy: {replicas: 6}
    x-sim: {pull: 1s, start: 300ms, stop: 500ms, stop_exit: 0}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 6, state: running}, wait: 1s..1.03s, scale: web, replicas: 2}
  - {at: scale + 4s, remove: web}
