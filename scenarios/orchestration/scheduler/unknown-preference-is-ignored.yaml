# Rule:   A spread preference that names neither a node label nor an engine label is ignored.
# Source: SwarmKit manager/scheduler/nodeset.go, tree
checks: all
pins: [choose]
cluster: {managers: 1, workers: 2, nodes: {m1: {labels: {zone: a}}, w1..w2: {labels: {zone: b}}}}
services:
  www: {image: www, deploy: {replicas: 6, placement: {preferences: [{spread: host.labels.zone}]}}}
expect:
  - {service: www, running: 2, per: node}
