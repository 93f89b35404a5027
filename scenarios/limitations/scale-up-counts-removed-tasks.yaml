# Question: does a service that is never restarted get its replicas back if it is scaled down and up again at once?
# Expect:   the SwarmKit limitation `scale-up-counts-removed-tasks`.
checks: invariants
cluster: {managers: 1}
services:
  web: {image: "web:1", deploy: {replicas: 3, restart_policy: {condition: none}}, x-sim: {stop: 5s}}
timeline:
  - {at: 10s, scale: web, replicas: 1}
  - {at: 12s, scale: web, replicas: 3}
