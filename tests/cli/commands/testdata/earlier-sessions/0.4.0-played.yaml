# Question: what happens?
# Played by hand.
# Saved by swarmsim 0.4.0: session. Result PASS. Digest ec165d91cfb5.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}}
timeline:
  - {at: 10s, crash: leader, for: 25s, live: true}
  - {at: 50s, fail_tasks: w1, for: 20s, live: true}
  - {at: 55s, update: web, image: "nginx:1.28", live: true}
  - {at: 140s, scale: web, replicas: 6, live: true}
duration: 200s
seed: 1
