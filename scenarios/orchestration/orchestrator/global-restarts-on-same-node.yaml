# Rule:   A global task that fails or exits with code 0 is replaced on its own node.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart
checks: all
cluster: {managers: 1, workers: 2}
services:
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, kill: agent.w1}
  - {at: kill, exit: agent.w2}
  - {at: kill + 10s, oom: agent.m1}
expect:
  - {service: agent, running: 1, per: node}
  - {service: agent, started: 6}
