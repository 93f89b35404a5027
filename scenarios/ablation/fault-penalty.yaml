# Question: why does the scheduler remember where tasks failed?
# Expect:   whatever is put on one of two nodes fails. It has always the fewest tasks, so the next one goes there again,
#           for ever. With the rule five failures within five minutes put it last, and the task runs on the other.
# Source:   SwarmKit manager/scheduler/nodeinfo.go; github:moby/swarmkit#1552.
without: [fault-penalty]
duration: 60s
cluster: {managers: 1, workers: 2, nodes: {m1: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 2, restart_policy: {delay: 1s}}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: 5s, kill: web.2, name: k1}
  - {at: 10s, kill: web.2, name: k2}
  - {at: 15s, kill: web.2, name: k3}
  - {at: 20s, kill: web.2, name: k4}
  - {at: 25s, kill: web.2, name: k5}
  - {at: 30s, kill: web.2, name: k6}
expect:                                                      # the task is still on the node where it was killed six times
  - {node: w1, running: 1}
  - {node: w2, running: 1}
