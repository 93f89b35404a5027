cluster: {managers: 1, workers: 2}
services:
  db: {image: "img1:1", deploy: {replicas: 5}, x-sim: {run: 40s, exit: 1}}
timeline:
  - {at: 40s, remove_node: w2, force: true}
seed: 19227
duration: 140s
checks: invariants
