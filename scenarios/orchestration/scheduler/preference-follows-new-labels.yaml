# Rule:   A spread preference uses the labels that the nodes have now, and counts the tasks that already run.
# Source: SwarmKit manager/scheduler/nodeset.go, tree
checks: all
pins: [choose]
cluster: {managers: 1, workers: 2, defaults: {labels: {zone: a}}}
services:
  www: {image: www, deploy: {replicas: 3, placement: {preferences: [{spread: node.labels.zone}]}}}
timeline:
  - {at: 10s, label: w2, labels: {zone: b}}
  - {at: 11s, scale: www, replicas: 8}
expect:
  - {service: www, running: 4, nodes: w2}
