# Question: what happens when the leader's engine is stopped in good order?
# Expect:   the steps and times of the recordings: an election as after a crash.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
# Note:     That the agent has the time to remove what it stopped is imitated there. How long the election takes, and
#           until the old leader's agent finds the new one, is chance.
duration: 41s
cluster: {managers: 3, workers: 1, engine_start: 0s}  # `for` includes the recorded start
services:
  web:
    image: web:1
    deploy: {replicas: 4}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 4, state: running}, wait: 1s..1.03s, stop_engine: m1, for: 21s}
