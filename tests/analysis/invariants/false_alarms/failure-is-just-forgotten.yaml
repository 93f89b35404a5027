cluster: {managers: 3, workers: 2, network: {latency: 100ms}}
services:
  web: {image: "img0:1", deploy: {replicas: 3}, x-sim: {run: 40s, exit: 1}}
networks:
  net: {}
timeline:
  - {at: 66s, partition: m1, for: 30s}
  - {at: 80s, leave: w1}
seed: 78207
duration: 400s
checks: invariants
