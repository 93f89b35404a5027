# Rule:   A new leader replaces a rejected replacement at once, without waiting for the rest of its restart delay.
# Source: SwarmKit manager/orchestrator/taskinit/init.go, CheckTasks
checks: all
pins: [delay_of, refusal]
cluster: {managers: 3, workers: 1, nodes: {m1..m3: {availability: drain}}}
services:
  www: {image: app:1, deploy: {restart_policy: {delay: 90s}}}
timeline:
  - {at: steady + 1s, fail_tasks: w1, is: rejected, for: 8s}
  - {at: steady + 2s, kill: www.1}
  - {at: kill + 10s, crash: leader}
expect:
  - {service: www, state: rejected, tasks: 1, at: kill + 9s}
  - {service: www, running: 1, within: 100s..160s, after: kill}
