# Question: what happens?
# Played by hand.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}}
timeline:
  - {at: 10s, partition: m1, for: 25s}
  - {at: 65s, crash: m1, for: 25s}
  - {at: 100s, partition: w1, for: 40s}
  - {at: 141s, crash: m1, for: 3s}
duration: 201s
seed: 27
