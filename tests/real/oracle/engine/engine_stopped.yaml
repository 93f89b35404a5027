# Question: what becomes of a worker's tasks when its engine is restarted?
# Expect:   the steps and times of the recordings: their containers are gone, and the managers hear of it when the engine is back.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
# Note:     That the agent has the time to remove what it stopped is imitated there; what the swarm makes of it is
#           recorded.
duration: 13.6s
cluster: {managers: 1, workers: 2, engine_start: 0s}  # `for` includes the recorded start
services:
  web:
    image: web:1
    deploy: {replicas: 6}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 6, state: running}, wait: 1s..1.03s, stop_engine: w1, for: 2.75s}
