# Rule:   A global service gets `max_attempts` replacements on each node.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart and RecordRestartHistory
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 1}
services:
  agent: {image: app:1, deploy: {mode: global, restart_policy: {max_attempts: 2}}, x-sim: {run: 2s, exit: 1}}
duration: 13m
expect:
  - {service: agent, started: 6}
  - {service: agent, running: 0}
