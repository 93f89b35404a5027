# Question: what does docker report for the tasks of a permanently lost node (github:moby/moby#31999)?
# Expect:   they show as running for 24 hours, although they were replaced within half a minute. Then they become ORPHANED.
# Source:   SwarmKit manager/dispatcher moveTasksToOrphaned; fix github:moby/swarmkit#2041.
duration: 25h
cluster: {managers: 1, workers: 2, nodes: {m1: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, crash: w1}
expect:
  - {service: web, restored_within: 30s}
  - {service: web, tasks: 6, state: running, from: 60s, until: 23h}
  - {service: web, tasks: 2, state: orphaned}
