# Question: what happens?
# Played by hand.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}}
timeline:
  - {at: 10s, partition: m1, for: 25s, live: true}
  - {at: 65s, crash: m1, for: 25s, live: true}
  - {at: 100s, partition: w1, for: 40s, live: true}
  - {at: 141s, crash: m1, for: 3s, live: true}
duration: 189s
seed: 27
