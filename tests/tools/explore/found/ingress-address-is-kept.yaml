# `explore` found `ingress-address-is-kept` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 1}
services:
  web: {image: "web:1"}
  extra1: {image: "extra1:1"}
  extra2-holder: {image: "extra2-holder:1"}
  extra5: {image: "extra5:1", deploy: {replicas: 6}}
timeline:
  - {at: 20s, update: extra1, ports: ["81", "18003:80"]}
  - {at: 23s, update: extra1, ports: [{target: 80, published: 18004, mode: host}]}
  - {at: 26s, label: w1, labels: {extra6: a}}
seed: 31
checks: invariants
