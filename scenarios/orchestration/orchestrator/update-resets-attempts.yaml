# Rule:   A new version of the spec gets all of `max_attempts` again, and no more.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart and RecordRestartHistory
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy: {restart_policy: {max_attempts: 2}, update_config: {failure_action: continue}}
    x-sim: {run: 2s, exit: 1}
timeline:
  - {when: {service: www, state: failed, tasks: 3}, wait: 5s, update: www, image: app:2}
duration: 26m
expect:
  - {service: www, started: 3, until: update}
  - {service: www, started: 3, from: update}
  - {service: www, running: 0}
