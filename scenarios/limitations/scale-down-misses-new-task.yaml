# Question: does a service lose a replica if it is scaled down just as its update takes the last slot?
# Expect:   the SwarmKit limitation `scale-down-misses-new-task`.
checks: invariants
seed: 5
cluster: {managers: 2, network: {latency: 100ms}}
services:
  web: {image: "web:1", deploy: {replicas: 2}, x-sim: {pull: 1s, start: 1s, stop: 1s}}
timeline:
  - {at: 10s, update: web, image: "web:2"}
  - {at: 14500ms, scale: web, replicas: 1}
