# Question: what happens?
# Played by hand.
# Saved by swarmsim 0.14.0: session. Result PASS. Digest 1d86fa91c866.
name: mine
stack:
  file: ["./mine.yml"]
  name: mine
  stand_in: false
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3], nodes: {}}
timeline:
  - {at: 20s, stop_engine: w2, for: 40s, live: true}
  - {at: 90s, crash: m1, for: 30s, live: true}
duration: 220s
seed: 1
