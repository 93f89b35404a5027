# Question: how often does a task run when its worker is partitioned (github:moby/swarmkit#1743,
#           github:moby/moby#39028)?
# Expect:   twice, from the time its node is marked DOWN until the node reconnects and is told to stop the old task.
# Source:   SwarmKit manager/dispatcher, agent; nothing fences a node that cannot be reached.
cluster: {managers: 1, workers: 2, nodes: {m1: {availability: drain}}}
services:
  ledger: {image: ledger:1, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, partition: node running ledger.1, for: 120s}
expect:
  - {service: ledger, running: 2, within: 14s..30s, after: partition}
  - {service: ledger, running: 1, within: 20s, after: partition.end}
