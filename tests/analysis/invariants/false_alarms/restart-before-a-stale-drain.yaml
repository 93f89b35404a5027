# The global orchestrator is behind. It restarts tasks on nodes that are active again, and then handles their drain.
cluster: {managers: 3, workers: 9, network: {latency: 100ms}}
services:
  agent: {image: "agent:1", deploy: {mode: global}}
  logs: {image: "logs:1", deploy: {mode: global}}
timeline:
  - {at: 20s, kill: logs}
  - {at: 21s, kill: agent.w1}
  - {at: 23s, drain: w1}
  - {at: 25s, activate: w1}
checks: invariants
