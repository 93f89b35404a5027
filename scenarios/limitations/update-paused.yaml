# Question: does an update go on after its first task has failed?
# Expect:   the SwarmKit limitation `update-paused`.
checks: invariants
cluster: {managers: 1, workers: 0}
services:
  web: {image: "web:1", deploy: {replicas: 2}}
timeline:
  - {at: 10s, update: web, image: "web:2", x-sim: {fail: pull}}
