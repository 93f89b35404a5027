# Rule:   A `!=` constraint can exclude the nodes of an operating system or of an architecture.
# Source: SwarmKit manager/constraint/constraint.go, NodeMatches and Match
checks: all
cluster: {managers: 1, workers: 1, nodes: {w1: {platform: windows/aarch64}}}
services:
  os: {image: app, deploy: {replicas: 2, placement: {constraints: [node.platform.os != windows]}}}
  arch: {image: app, deploy: {replicas: 2, placement: {constraints: [node.platform.arch != x86_64]}}}
expect:
  - {service: os, running: 2, nodes: m1}
  - {service: arch, running: 2, nodes: w1}
