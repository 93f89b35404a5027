# Question: do roles, joining, leaving and the loss of the leader end the same on a real swarm?
duration: 100s
cluster: {managers: 2, workers: 1}
services:
  web: {image: "web:1", deploy: {replicas: 2}}
timeline:
  - {at: steady + 1s, promote: w1}
  - {at: 8s, join: w2, availability: pause}
  - {at: 12s, activate: w2, via: m2}
  - {at: 14s, leave: m2, refused: manager, name: refused-leave}
  - {at: 15s, leave: w2}
  - {at: 17s, remove_node: w2, force: true}
  - {at: 20s, join: w2, as: manager, name: again}
  - {at: again.end + 5s, demote: w1}
  - {at: 35s, drain: m2}
  - {at: 37s, pause: w1}
  - {at: 40s, crash: leader}
