# Question: what happens to the tasks of a node that never comes back?
# Expect:   nothing, for ever: the store says that they run, and their addresses stay taken. With the rule they are
#           ORPHANED 24 hours after the node was DOWN.
# Source:   SwarmKit manager/dispatcher, moveTasksToOrphaned; github:moby/moby#31999.
without: [orphaning]
duration: 25h
cluster: {managers: 1, workers: 2, nodes: {m1: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, crash: w1}
expect:
  - {service: web, tasks: 6, state: running}                 # 4 really run, and 2 are on the crashed host
