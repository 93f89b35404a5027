# Question: is everything rescheduled when the leader is killed (github:moby/moby#25017, github:moby/swarmkit#921)?
# Expect:   no: a new leader marks the nodes UNKNOWN, not DOWN, and gives them twice the usual time to reconnect. Only
#           the tasks that ran on the dead manager are replaced.
# Source:   SwarmKit manager/dispatcher markNodesUnknown; fix github:moby/swarmkit#1239.
cluster: {managers: 3, workers: 3}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 12}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, crash: m1}
expect:
  - {node: [m2, m3, w1..w3], running: 2, from: crash, until: crash + 20s}
  # With some seeds (36 and 50 of 1 to 60), one worker keeps trying m1 for half a minute. That worker is then marked
  # DOWN too, and its two tasks are also replaced.
  - {service: web, started: 2..4, from: crash}
  - {node: [m2, m3], running: 2..3}
