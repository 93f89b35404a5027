# Rule:   A task with an `==` constraint runs only on a node whose property has that value, in upper or lower case.
# Source: SwarmKit manager/constraint/constraint.go, NodeMatches and Match
checks: all
cluster:
  managers: 1
  workers: 2
  nodes:
    w1: {labels: {disk: ssd}, platform: linux/aarch64}
    w2: {engine_labels: {disk: ssd}, platform: windows/x86_64}
services:
  id: {image: app, deploy: {replicas: 2, placement: {constraints: [node.id == w1]}}}
  host: {image: app, deploy: {replicas: 2, placement: {constraints: [node.hostname == W2]}}}
  role: {image: app, deploy: {replicas: 2, placement: {constraints: [node.role == manager]}}}
  label: {image: app, deploy: {replicas: 2, placement: {constraints: [node.labels.disk == SSD]}}}
  engine: {image: app, deploy: {replicas: 2, placement: {constraints: [engine.labels.disk == ssd]}}}
  os: {image: app, deploy: {replicas: 2, placement: {constraints: [node.platform.os == windows]}}}
  arch: {image: app, deploy: {replicas: 2, placement: {constraints: [node.platform.arch == aarch64]}}}
expect:
  - {service: id, running: 2, nodes: w1}
  - {service: host, running: 2, nodes: w2}
  - {service: role, running: 2, nodes: m1}
  - {service: label, running: 2, nodes: w1}
  - {service: engine, running: 2, nodes: w2}
  - {service: os, running: 2, nodes: w2}
  - {service: arch, running: 2, nodes: w1}
