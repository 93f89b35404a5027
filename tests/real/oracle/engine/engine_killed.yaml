# Question: what becomes of containers whose engine is killed?
# Expect:   the steps and times of the recordings: they run until the engine is back, which stops them.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
# Note:     That the engine stops what it finds running is imitated there, read in the engine's source; what the
#           swarm makes of it is recorded.
duration: 13.85s
cluster: {managers: 1, workers: 2, engine_start: 0s}  # `for` includes the recorded start
services:
  web:
    image: web:1
    deploy: {replicas: 3}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms}
  calm:
    image: calm:1
    deploy: {replicas: 3, restart_policy: {condition: on-failure}}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
  once:
    image: once:1
    deploy: {replicas: 3, restart_policy: {condition: none}}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms}
timeline:
  - {at: 200ms, create: web}
  - {at: 210ms, create: calm}
  - {at: 220ms, create: once}
  - {when: {service: web, tasks: 3, state: running}, wait: 1s..1.03s, crash: w1, how: process, for: 3s}
