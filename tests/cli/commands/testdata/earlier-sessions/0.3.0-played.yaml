# Question: what happens?
# Played by hand.
# Saved by swarmsim 0.3.0: session. Result PASS. Digest fe224c20f005.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}}
timeline:
  - {at: 10s, crash: m1, for: 25s, live: true}
  - {at: 45s, scale: web, replicas: 6, via: m2, live: true}
  - {at: 60s, partition: w1, for: 30s, live: true}
duration: 170s
seed: 1
