# Rule:   The failures of a service's earlier spec do not count against a node.
# Source: SwarmKit manager/scheduler/nodeinfo.go, taskFailed and countRecentFailures
checks: all
pins: [choose, delay_of, refusal, handle]
cluster: {managers: 1, workers: 1}
services:
  load: {image: load, deploy: {replicas: 3, placement: {constraints: [node.hostname == m1]}}}
  www: {image: "www:1", deploy: {replicas: 0, restart_policy: {delay: 1s}}, x-sim: {pull: 0s, start: 100ms}}
timeline:
  - {at: 5s, scale: www, replicas: 1}
  - {at: 10s, kill: www, every: 3s, times: 5}
  - {at: 30s, update: www, image: "www:2"}
expect:
  - {service: www, running: 1, nodes: m1, at: 29s}
  - {service: www, running: 1, nodes: w1}
