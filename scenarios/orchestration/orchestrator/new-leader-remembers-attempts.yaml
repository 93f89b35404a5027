# Rule:   A new leader counts the restarts that a slot has had, and grants exactly those that are left.
# Source: SwarmKit manager/orchestrator/taskinit/init.go, CheckTasks
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, deploy: {restart_policy: {max_attempts: 2}}}
  agent: {image: app:1, deploy: {mode: global, restart_policy: {max_attempts: 2}}}
timeline:
  - {at: steady + 1s, kill: [www, agent], name: first}
  - {at: first + 1s, when: {service: www, running: 1}, wait: 5s, crash: m1, for: 2s}
  - {at: crash + 40s, kill: [www, agent], name: second}
  - {at: second + 1s, when: {service: www, running: 1}, wait: 5s, kill: [www, agent]}
expect:
  - {service: www, started: 3}
  - {service: www, running: 0}
  - {service: agent, started: 3}
  - {service: agent, running: 0}
