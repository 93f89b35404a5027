cluster: {managers: 1, workers: 0}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
timeline:
  - {at: 20s, scale: web, replicas: 1}
  - {at: 25s, update: web, x-sim: {fail: start}, deploy: {restart_policy: {condition: none}}}
checks: invariants
