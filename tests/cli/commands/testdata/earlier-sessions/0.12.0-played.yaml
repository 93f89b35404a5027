# Question: what happens?
# Played by hand.
# Saved by swarmsim 0.12.0: session. Result PASS. Digest ac4d54f961a4.
name: mine
stack:
  file: [mine.yml]
  name: mine
  stand_in: false
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3], nodes: {}}
timeline:
  - {at: 20s, partition: w2, for: 40s, port: "2377/tcp", live: true}
  - {at: 90s, crash: m1, for: 30s, live: true}
duration: 220s
seed: 1
