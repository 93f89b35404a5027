cluster: {managers: 2, workers: 0}
services:
  web: {image: "nginx:1.27"}
components: ["swarmsim.components:BinPack"]
timeline:
  - {at: 30s, update: web, image: "bad:3", x-sim: {fail: pull}}
seed: 191
checks: invariants
