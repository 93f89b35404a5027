cluster: {managers: 1, workers: 2}
services:
  web: {image: "img0:1", deploy: {mode: global-job}, networks: [net], x-sim: {run: 5s}}
networks:
  net: {}
timeline:
  - {at: "2.8s", leave: w2}
  - {at: 30s, join: w2}
seed: 30164
duration: 320s
checks: invariants
