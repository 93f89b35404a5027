# Question: what happens?
# Recorded from a live simulation.
# Saved by swarmsim 0.9.0: session. Result PASS. Digest 59634c9f3f79.
name: mine
stack:
  file: [mine.yml]
  name: mine
  stand_in: false
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3], nodes: {}}
timeline:
  - {at: 20s, partition: [[m1], [m2, m3]], live: true, for: 40s}
  - {at: 90s, crash: w2, live: true}
  - {at: 130s, recover: w2, live: true}
duration: 220s
seed: 1
