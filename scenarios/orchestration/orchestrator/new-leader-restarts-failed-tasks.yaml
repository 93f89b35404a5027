# Rule:   A new leader replaces the tasks whose failure the old one had only stored.
# Source: SwarmKit manager/orchestrator/replicated/tasks.go, FixTask
checks: all
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  www: {image: app:1, x-sim: {starts_on: w1}}
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 2s, kill: [www, agent.w1]}
  - {at: steady + 1s, when: {event: TaskChanged, now: FAILED}, crash: leader}
expect:
  - {service: www, running: 1}
  - {service: agent, running: 2}
  - {service: agent, state: ready, tasks: 0}
