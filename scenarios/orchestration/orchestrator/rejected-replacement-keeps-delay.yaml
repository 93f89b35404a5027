# Rule:   A replacement that is rejected while it waits is itself replaced, but only when its delay is over.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart and waitRestart
checks: all
pins: [delay_of, refusal]
cluster: {managers: 1, swarm: {task_history_limit: -1}}
services:
  www: {image: app:1, deploy: {restart_policy: {delay: 10s}}}
timeline:
  - {at: steady + 1s, fail_tasks: m1, is: rejected, for: 16s}
  - {at: steady + 2s, kill: www.1}
expect:
  - {service: www, state: rejected, tasks: 1, at: kill + 8s}
  - {service: www, state: rejected, tasks: 2}
  - {service: www, running: 1, within: 29s..36s, after: kill}
