# Rule:   A new leader does not count the tasks of an earlier spec as restarts.
# Source: SwarmKit manager/orchestrator/taskinit/init.go, CheckTasks
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, deploy: {restart_policy: {max_attempts: 2}}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 15s, kill: www.1, name: first}
  - {at: first + 1s, when: {service: www, running: 1}, wait: 2s, crash: m1, for: 2s}
  - {at: crash + 40s, kill: www.1, name: second}
  - {at: second + 1s, when: {service: www, running: 1}, wait: 2s, kill: www.1}
expect:
  - {service: www, started: 1, from: crash}
  - {service: www, running: 0}
