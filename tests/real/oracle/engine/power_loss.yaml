# Question: what do the managers say of a worker that lost its power, and is back?
# Expect:   the steps and times of the recordings: its old tasks have failed with exit code 255.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
# Note:     That containers are found dead with 255 is imitated there, read in the engine's source; what the swarm
#           makes of it is recorded.
duration: 26.4s
cluster: {managers: 1, workers: 2, engine_start: 0s}  # `for` includes the recorded start
services:
  web:
    image: web:1
    deploy: {replicas: 6}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 6, state: running}, wait: 1s..1.03s, crash: w1, for: 20.5s}
