# Rule:   A new leader evicts the tasks of a node whose new labels the old one had only stored.
# Source: SwarmKit manager/orchestrator/constraintenforcer/constraint_enforcer.go, Run
checks: all
cluster: {managers: 3, workers: 2, defaults: {labels: {disk: ssd}}, nodes: {m1..m3: {availability: drain}}}
services:
  db: {image: app:1, deploy: {placement: {constraints: [node.labels.disk == ssd]}}, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 2s, label: w1, labels: {disk: hdd}}
  - {at: steady + 1s, when: {event: NodeChanged}, crash: leader}
expect:
  - {node: w1, running: 0}
  - {service: db, running: 1, nodes: w2}
