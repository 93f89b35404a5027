# Rule:   A new leader lets a replacement wait for the rest of its restart delay, and does not begin the delay again.
# Source: SwarmKit manager/orchestrator/taskinit/init.go, CheckTasks
checks: all
pins: [delay_of]
cluster: {managers: 3, workers: 1, nodes: {m1..m3: {availability: drain}}}
services:
  www: {image: app:1, deploy: {restart_policy: {delay: 90s}}}
  agent: {image: app:1, deploy: {mode: global, restart_policy: {delay: 90s}}}
timeline:
  - {at: steady + 1s, kill: [www, agent]}
  - {at: kill + 10s, crash: leader}
expect:
  - {service: www, running: 1, within: 89s..100s, after: kill}
  - {service: agent, running: 1, within: 89s..100s, after: kill}
