# The runbook of scenarios/maintenance.yaml, with the duration of its recording.
cluster:
  managers: 1
  workers: 3
  nodes: {m1: {availability: drain}}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 6}
timeline:
  - at: steady + 5s
    for_each: w1..w3
    do:
      - {drain: each}
      - {wait: 15s, stop_engine: each, for: 25s, name: reboot}
      - {wait: 15s, activate: each}
duration: 220s
