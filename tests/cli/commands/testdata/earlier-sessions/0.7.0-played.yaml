# Question: what happens?
# Played by hand.
# Saved by swarmsim 0.7.0: session. Result PASS. Digest b16ff7c9f154.
cluster: {managers: 3, workers: 3}
stack: mine.yml
timeline:
  - {at: 20s, crash: leader, for: 25s, live: true}
  - {at: 90s, crash: w1, live: true}
duration: 180s
seed: 1
