# Rule:   A change to a variable, a label, a limit, a network or the restart policy in the task's spec replaces the
#         task.
# Source: SwarmKit manager/orchestrator/task.go, IsTaskDirty
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, x-sim: {pull: 0s, start: 1s, stop: 1s}}
networks:
  back: {}
timeline:
  - {at: 10s, update: www, environment: {MODE: fast}}
  - {at: 20s, update: www, labels: {tier: front}}
  - {at: 30s, update: www, deploy: {resources: {limits: {memory: 1G}}}}
  - {at: 40s, update: www, deploy: {restart_policy: {delay: 1s}}}
  - {at: 50s, update: www, networks: [back]}
expect:
  - {service: www, started: 6}
  - {service: www, running: 1}
