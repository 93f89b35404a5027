# Rule:   An update is paused when the share of failed tasks is greater than `max_failure_ratio`, but not when it is
#         equal.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy: {replicas: 5, update_config: {max_failure_ratio: 0.4, delay: 2s}, restart_policy: {condition: none}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, x-sim: {fail: start}}
expect:
  - {service: www, update: paused}
  - {service: www, running: 2}
  - {convergence: waived}
