# Question: does the controller scaler.py follow a load that rises and falls, although a node crashes?
cluster: {managers: 1, workers: 1}
services:
  web: {image: "web:1", deploy: {replicas: 2, labels: {x-sim.load: "0.8"}}}
timeline:
  - {at: 20s, update: web, deploy: {labels: {x-sim.load: "2.8"}}, name: rise}
  - {at: 80s, crash: w1, for: 1m}
  - {at: 3m, update: web, deploy: {labels: {x-sim.load: "0.8"}}, name: fall}
expect:
  - {service: web, running: 6, within: 45s, after: rise}
  - {service: web, running: 6, at: fall}
  - {service: web, running: 2, within: 45s, after: fall}
duration: 4m
