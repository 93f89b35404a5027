# Rule:   A new leader gives up the tasks of a node that the old one had only marked DOWN, and replaces the replicas.
# Source: SwarmKit manager/orchestrator/taskinit/init.go, CheckTasks
checks: all
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  www: {image: app:1, x-sim: {starts_on: w1}}
  agent: {image: app:1, deploy: {mode: global}}
  sweep: {image: app:1, deploy: {mode: global-job}, x-sim: {run: 30s}}
timeline:
  - {at: steady + 1s, crash: w1}
  - {when: {node: w1, state: down}, crash: leader}
expect:
  - {service: www, running: 1, nodes: w2}
  - {service: agent, running: 1}
  - {event: TaskChanged, service: agent, node: w1, desired: SHUTDOWN}
  - {event: TaskChanged, service: sweep, node: w1, desired: SHUTDOWN}
  - {service: sweep, completed: 1}
