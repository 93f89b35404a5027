# Rule:   A node that joins while a broken update is paused costs no working replica: the old tasks are not replaced.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and manager/orchestrator/replicated/tasks.go,
#         handleNodeChange
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 6, restart_policy: {condition: none}, update_config: {delay: 5s}}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, x-sim: {fail: start}}
  - {when: {service: www, update: paused}, wait: 20s, join: w1}
duration: 10m
expect:
  - {service: www, update: paused, from: join}
  - {service: www, running: 5, from: join}
  - {convergence: waived}
