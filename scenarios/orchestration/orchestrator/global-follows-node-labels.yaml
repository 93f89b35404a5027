# Rule:   A global service leaves a node that stops matching its constraints, and starts on one that begins to match.
# Source: SwarmKit manager/orchestrator/global/global.go, reconcileOneNode and tickTasks
checks: all
cluster: {managers: 1, workers: 2, nodes: {w1: {labels: {disk: ssd}}}}
services:
  agent: {image: app:1, deploy: {mode: global, placement: {constraints: [node.labels.disk == ssd]}}}
timeline:
  - {at: steady + 1s, label: w1, labels: {disk: hdd}}
  - {at: steady + 1s, label: w2, labels: {disk: ssd}}
expect:
  - {service: agent, running: 1, nodes: w2}
  - {service: agent, running: 1}
  - {service: agent, pending: 0}
