# Rule:   An operator's drain, pause and label stay in effect, even if the node is DOWN in between.
# Source: SwarmKit manager/dispatcher/dispatcher.go, processUpdates
checks: all
cluster: {managers: 1, workers: 2}
services:
  www: {image: app:1, deploy: {replicas: 3}}
timeline:
  - {at: steady + 1s, drain: w1}
  - {at: drain, pause: w2}
  - {at: drain + 1s, label: [m1, w1, w2], labels: {zone: a}}
  - {at: drain + 10s, crash: [w1, w2]}
  - {when: {node: [w1, w2], state: down}, recover: [w1, w2]}
expect:
  - {node: w1, availability: drain, at: recover + 7m}
  - {node: [m1, w1, w2], labels: {zone: a}}
  - {service: www, running: 3, nodes: m1}
