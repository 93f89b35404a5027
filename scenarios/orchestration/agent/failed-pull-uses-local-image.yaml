# Rule:   If a pull fails, a node that already has the image starts the task, and any other node rejects it.
# Source: Docker daemon/cluster/executor/container/controller.go, Prepare
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {images: [app:1]}}}
services:
  www: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: 0s, registry: nodes, is: unreachable, for: 14s}
expect:
  - {service: www, running: 1, nodes: m1, at: 19s}
  - {service: www, running: 0, nodes: w1, until: 19s}
  - {service: www, state: rejected, tasks: 1, at: 19s}
  - {service: www, running: 2}
