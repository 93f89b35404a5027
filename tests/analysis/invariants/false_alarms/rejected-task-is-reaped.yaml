cluster: {managers: 1, workers: 1}
services:
  probe: {image: "probe:1"}
  web: {image: "img0:1", deploy: {mode: global}, ports: ["8080:80"]}
timeline:
  - {at: 50s, update_swarm: default, task_history_limit: 1}
  - {at: 50s, update: web, image: "bad:3", x-sim: {fail: pull}}
  - {at: 600s, create: probe}
seed: 87689
checks: invariants
