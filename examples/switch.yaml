# Question: does the controller switch.py stop blue once green has a replica?
cluster: {managers: 3, workers: 3}
services:
  blue: {image: "web:1", deploy: {replicas: 4}}
  green: {image: "web:2", deploy: {replicas: 0}}
timeline:
  - {at: 10s, scale: green, replicas: 1}
expect:
  - {service: blue, running: 0}
duration: 1m
