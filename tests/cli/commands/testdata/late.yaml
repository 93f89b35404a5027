# Question: is the task replaced at once?
# The traces beside this file were written from it by the commits that they are named after.
duration: 30s
cluster: {managers: 1, workers: 1}
services:
  api: {image: "api:1", deploy: {replicas: 2}}
timeline:
  - {at: 5s, crash: w1}
expect:
  - {service: api, running: 2, within: 1s, after: crash}
