# Question: is the surplus task of a global service removed from a node that is paused during an update?
# Expect:   the SwarmKit limitation `paused-node-keeps-two-tasks`.
checks: invariants
seed: 21633
cluster: {managers: 3, workers: 0}
services:
  agent: {image: "agent:1", deploy: {mode: global, update_config: {parallelism: 2, order: start-first}}}
timeline:
  - {at: 84s, update: agent, image: "agent:2"}
  - {at: 84s, kill: agent}
  - {at: 85s, pause: m3}
