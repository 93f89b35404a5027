cluster: {managers: 3, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 2}, ports: ["18001:80"]}
timeline:
  - {at: 109ms, partition: w1, port: 7946/udp, for: 26s}
  - {at: 7s, remove: web}
duration: 5m
checks: invariants
seed: 7000884
