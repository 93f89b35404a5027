# Slots that were not restarted still count, so a scale-down can keep them and remove every task that is starting.
cluster: {managers: 1, workers: 0}
services:
  web: {image: "web:1", x-sim: {start: 5s}, deploy: {replicas: 2, restart_policy: {condition: none}}}
timeline:
  - {at: 10s, kill: web}
  - {at: 20s, scale: web, replicas: 6}
  - {at: 22s, scale: web, replicas: 2}
checks: invariants
