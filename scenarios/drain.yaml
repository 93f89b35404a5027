# Question: how do tasks leave a node that is drained, and do they come back?
# Expect:   each task is replaced on another node without any further command. Activating the node moves no tasks back.
# Source:   SwarmKit manager/orchestrator/replicated, constraintenforcer; Docker: swarm does not rebalance.
cluster:
  managers: 3
  workers: 3
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 12}
    x-sim: {pull: 1s, start: 200ms, stop: 1s}
timeline:
  - {at: steady + 5s, drain: w1}
  - {at: drain + 20s, activate: w1}
expect:
  - {node: w1, running: 0, within: 10s, after: drain}
  - {service: web, restored_within: 15s}
  - {service: web, running: 10..12, from: drain}
  - {node: w1, running: 0}                       # nothing was moved back
  - {service: web, started: 14}                  # only two replacements were started
