# Question: does a service that is never restarted keep its replica if it is changed while a scale-down is under way?
# Expect:   the SwarmKit limitation `scale-down-keeps-removed-task`.
checks: invariants
cluster: {managers: 1}
services:
  web: {image: "web:1", deploy: {replicas: 2, restart_policy: {condition: none}}, x-sim: {stop: 8s}}
timeline:
  - {at: 10s, scale: web, replicas: 1}
  - {at: 11s, update: web, image: "web:2"}
  - {at: 13s, scale: web, replicas: 1}
