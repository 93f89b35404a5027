# Question: what happens?
# Recorded from a live simulation.
# Saved by swarmsim 0.10.0: session. Result PASS. Digest 718aab54f5d7.
name: mine
stack:
  file: [mine.yml]
  name: mine
  stand_in: false
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3], nodes: {}}
timeline:
  - {at: 20s, freeze: w1, for: 40s, live: true}
  - {at: 90s, crash: m2, for: 30s, live: true}
duration: 220s
seed: 1
