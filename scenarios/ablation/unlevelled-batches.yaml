# Question: does a batch of new tasks even out the load, and would it if each task went to the best-ranked node?
# Expect:   with loads 0, 0 and 4, four more tasks make it 2, 2 and 4. As SwarmKit is, the next node is taken only when
#           it is strictly better than the present one, and none twice before the end of the list: 1, 3 and 4.
# Source:   SwarmKit manager/scheduler, scheduleNTasksOnNodes.
without: [unlevelled-batches]
duration: 40s
cluster:
  managers: 1
  workers: 3
  nodes: {m1: {availability: drain}, w1..w2: {availability: pause}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: 8s, activate: [w1, w2]}
  - {at: 10s, scale: web, replicas: 8}
expect:
  - {node: [w1, w2], running: 2}
  - {node: w3, running: 4}
