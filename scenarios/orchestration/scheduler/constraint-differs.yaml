# Rule:   A task with a `!=` constraint avoids the nodes whose property has that value, and may use those that lack the
#         property.
# Source: SwarmKit manager/constraint/constraint.go, NodeMatches and Match
checks: all
cluster:
  managers: 1
  workers: 1
  nodes:
    m1: {engine_labels: {disk: hdd}}
    w1: {labels: {disk: hdd}}
services:
  id: {image: app, deploy: {replicas: 2, placement: {constraints: [node.id != w1]}}}
  host: {image: app, deploy: {replicas: 2, placement: {constraints: [node.hostname != m1]}}}
  role: {image: app, deploy: {replicas: 2, placement: {constraints: [node.role != manager]}}}
  label: {image: app, deploy: {replicas: 2, placement: {constraints: [node.labels.disk != hdd]}}}
  engine: {image: app, deploy: {replicas: 2, placement: {constraints: [engine.labels.disk != hdd]}}}
expect:
  - {service: id, running: 2, nodes: m1}
  - {service: host, running: 2, nodes: w1}
  - {service: role, running: 2, nodes: w1}
  - {service: label, running: 2, nodes: m1}
  - {service: engine, running: 2, nodes: w1}
