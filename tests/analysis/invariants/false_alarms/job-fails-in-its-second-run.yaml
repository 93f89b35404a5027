cluster: {managers: 1, workers: 0}
services:
  web: {image: "img0:1", deploy: {mode: replicated-job, replicas: 2}, x-sim: {run: 5s}}
timeline:
  - {at: 100s, update: web, x-sim: {exit: 1}}
seed: 9000307
checks: invariants
