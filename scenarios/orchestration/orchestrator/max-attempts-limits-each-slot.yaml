# Rule:   Each slot gets `max_attempts` replacements, whatever the other slots and services have used.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart and RecordRestartHistory
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 2, restart_policy: {max_attempts: 2}}, x-sim: {run: 2s, exit: 1}}
  api: {image: app:1, deploy: {restart_policy: {max_attempts: 1}}, x-sim: {run: 2s, exit: 0}}
duration: 13m
expect:
  - {service: www, started: 6}
  - {service: api, started: 2}
  - {service: www, running: 0}
  - {service: api, running: 0}
