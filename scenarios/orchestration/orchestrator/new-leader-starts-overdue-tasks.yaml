# Rule:   A new leader starts the replacements whose restart delay ended while there was no leader.
# Source: SwarmKit manager/orchestrator/taskinit/init.go, CheckTasks
checks: all
pins: [handle]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1}
  agent: {image: app:1, deploy: {mode: global}}
  batch: {image: app:1, deploy: {mode: replicated-job}, x-sim: {run: 8s}}
  sweep: {image: app:1, deploy: {mode: global-job}, x-sim: {run: 8s}}
timeline:
  - {at: steady + 1s, kill: [www, agent, batch, sweep]}
  - {at: kill + 2s, crash: m1, for: 10s}
expect:
  - {service: www, running: 1}
  - {service: agent, running: 1}
  - {service: batch, completed: 1}
  - {service: sweep, completed: 1}
