# Rule:   A task is replaced whenever `on-failure`, `max_attempts` and `window` allow it, also in a job.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart
checks: all
cluster: {managers: 1, workers: 1}
services:
  www:
    image: app:1
    deploy: {replicas: 2, restart_policy: {max_attempts: 2}, placement: {constraints: [node.hostname == m1]}}
  api:
    image: app:1
    deploy: {restart_policy: {max_attempts: 1, window: 1m}, placement: {constraints: [node.hostname == m1]}}
  db: {image: app:1, deploy: {restart_policy: {condition: on-failure}}, x-sim: {starts_on: [w1]}}
  batch: {image: app:1, deploy: {mode: replicated-job}, x-sim: {run: 20s}}
timeline:
  - {at: 10s, kill: [www, api, batch]}
  - {at: 11s, drain: w1}
  - {at: 15m, kill: [www, api, db]}
expect:
  - {service: www, running: 2}
  - {service: api, running: 1}
  - {service: db, running: 1}
  - {service: batch, state: complete, tasks: 1..}
