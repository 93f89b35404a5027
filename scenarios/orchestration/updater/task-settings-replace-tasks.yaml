# Rule:   A change to anything in the task's spec replaces the task, be it a variable, a label, a limit, a network or
#         the restart policy.
# Source: SwarmKit manager/orchestrator/task.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, x-sim: {pull: 0s, start: 1s, stop: 1s}}
networks:
  back: {}
timeline:
  - {at: 10s, update: web, environment: {MODE: fast}}
  - {at: 20s, update: web, labels: {tier: front}}
  - {at: 30s, update: web, deploy: {resources: {limits: {memory: 1G}}}}
  - {at: 40s, update: web, deploy: {restart_policy: {delay: 1s}}}
  - {at: 50s, update: web, networks: [back]}
expect:
  - {service: web, started: 6}
  - {service: web, running: 1}
