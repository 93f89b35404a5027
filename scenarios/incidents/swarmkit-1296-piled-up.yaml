# Question: are many new tasks spread evenly over nodes of unequal load (github:moby/swarmkit#1296)?
# Expect:   no: within a batch, the scheduler moves to the next node only if that node is strictly better. Here one node
#           has four web tasks and two nodes have none. One of those two gets a single new task, and the other gets three.
# Source:   SwarmKit manager/scheduler scheduleNTasksOnNodes (`without: [unlevelled-batches]` levels them).
duration: 40s
cluster:
  managers: 1
  workers: 3
  nodes: {m1: {availability: drain}, w1..w2: {availability: pause}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
  other:
    image: other:1
    deploy: {placement: {constraints: [node.hostname == w2]}}
    x-sim: {pull: 1s, start: 200ms}
timeline:
  - {at: 8s, activate: [w1, w2]}
  - {at: 15s, scale: web, replicas: 8}
expect:
  - {node: w1, running: 1}
  - {node: w2, running: 4}                                   # one task of `other` and three of `web`
  - {node: w3, running: 4}
