# Question: how does a global service follow nodes that come, are paused, drained and activated?
# Expect:   the steps and times of the recordings `global`.
# Source:   recorded on a real SwarmKit cluster (1 manager, 2 workers).
duration: 18.29s
cluster:
  managers: 1
  workers: 2
services:
  agent:
    image: nginx:1.27
    deploy: {mode: global}
    x-sim: {pull: 0s, start: 0s, stop: 0s, on_stop: complete}
timeline:
  - {at: 200ms, create: agent}
  - {at: 3.2s, join: w3}
  - {at: 7.27s, pause: w1}
  - {at: 10.28s, drain: w1}
  - {at: 14.28s, activate: w1}
