# Rule:   Failures stop counting against a node after five minutes.
# Source: SwarmKit manager/scheduler/nodeinfo.go, countRecentFailures
checks: all
pins: [choose, delay_of, refusal, handle]
cluster: {managers: 1, workers: 1}
services:
  load: {image: load, deploy: {replicas: 3, placement: {constraints: [node.hostname == m1]}}}
  www: {image: www, deploy: {replicas: 0, restart_policy: {delay: 1s}}, x-sim: {pull: 0s, start: 100ms}}
timeline:
  - {at: 5s, scale: www, replicas: 1}
  - {at: 10s, kill: www, every: 3s, times: 5, name: fail}
  - {at: fail-5 + 4m, kill: www, name: early}
  - {at: fail-5 + 6m, kill: www, name: late}
expect:
  - {service: www, running: 1, nodes: m1, at: early + 10s}
  - {service: www, running: 1, nodes: w1}
