# Rule:   A task runs only on a node with one of its image's platforms, where x86_64 counts as amd64 and aarch64 as
#         arm64.
# Source: SwarmKit manager/scheduler/filter.go, PlatformFilter.Check and platformEqual
checks: all
cluster:
  managers: 1
  workers: 2
  nodes: {w1: {platform: linux/aarch64}, w2: {platform: windows/x86_64}}
  images: {"intel:1": [linux/amd64], "arm:1": [linux/s390x, linux/arm64], "mainframe:1": [linux/s390x]}
services:
  intel: {image: "intel:1", deploy: {replicas: 3}}
  arm: {image: "arm:1", deploy: {replicas: 3}}
  mainframe: {image: "mainframe:1"}
expect:
  - {service: intel, running: 3, nodes: m1}
  - {service: arm, running: 3, nodes: w1}
  - {service: mainframe, pending: 1, error: unsupported platform}
  - {convergence: waived, services: [mainframe]}
