# Rule:   A constraint on `node.ip` compares the node's address with one address, or with a subnet.
# Source: SwarmKit manager/constraint/constraint.go, NodeMatches
checks: all
cluster: {managers: 1, workers: 1}    # 192.168.0.1 and 192.168.0.2
services:
  same: {image: app, deploy: {replicas: 2, placement: {constraints: [node.ip == 192.168.0.2]}}}
  other: {image: app, deploy: {replicas: 2, placement: {constraints: [node.ip != 192.168.0.2]}}}
  inside: {image: app, deploy: {replicas: 2, placement: {constraints: [node.ip == 192.168.0.2/31]}}}
  outside: {image: app, deploy: {replicas: 2, placement: {constraints: [node.ip != 192.168.0.2/31]}}}
expect:
  - {service: same, running: 2, nodes: w1}
  - {service: other, running: 2, nodes: m1}
  - {service: inside, running: 2, nodes: w1}
  - {service: outside, running: 2, nodes: m1}
