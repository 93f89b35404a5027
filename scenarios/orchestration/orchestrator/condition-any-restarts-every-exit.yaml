# Rule:   With the condition `any`, which is the default, a task is replaced whether it fails or succeeds.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  plain: {image: app:1, deploy: {replicas: 2}}
  www: {image: app:1, deploy: {replicas: 2, restart_policy: {condition: any}}}
timeline:
  - {at: steady + 1s, kill: [plain.1, www.1]}
  - {at: steady + 1s, exit: [plain.2, www.2]}
expect:
  - {service: plain, started: 4}
  - {service: plain, running: 2}
  - {service: www, started: 4}
  - {service: www, running: 2}
