# Question: how does the heartbeat period trade recovery time against false alarms on a lossy network?
# Expect:   a shorter period finds the crashed worker sooner, and marks more healthy workers DOWN when packets are lost.
# Source:   docs/sweeps.md
cluster: {managers: 1, workers: 5, nodes: {m1: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 5}}
timeline:
  - {at: 10s, crash: w1}
  - {at: 10s, loss: w2..w5, share: 10%, for: 90s}
