# Question: can two containers of a service with one replica run at the same time?
# Expect:   yes: a worker that cannot reach the managers keeps its container running, while the managers start a second one.
# Source:   SwarmKit agent/agent.go, which stops nothing when it loses its session; swarmkit#1743.
cluster: {managers: 1, workers: 2}
services:
  cron: {image: "shop/cron:1", deploy: {placement: {constraints: [node.role == worker]}}}
timeline:
  - {at: steady + 5s, partition: node running cron.1, for: 60s}
expect:
  - {service: cron, running: 2, from: partition + 30s, until: partition.end}
  - {service: cron, running: 1, within: 30s, after: partition.end}
