# Question: when do the tasks of a drained node run elsewhere?
# Expect:   the steps and times of the recordings: when the old containers have ended.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
# Note:     Which of the other nodes get the successors is chance.
duration: 11.8s
cluster: {managers: 1, workers: 2}
services:
  web:
    image: web:1
    deploy: {replicas: 6}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
  agent:
    image: agent:1
    deploy: {mode: global}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
timeline:
  - {at: 200ms, create: web}
  - {at: 205ms, create: agent}
  - {when: {service: web, tasks: 6, state: running}, wait: 1s..1.03s, drain: w1}
  - {at: drain + 6s, activate: w1}
