# Question: does a drain keep a service available (github:docker/docs#9917, github:moby/moby#34139)?
# Expect:   no: the tasks are stopped before they are replaced. All replicas were on the drained node, so for a short
#           time none is running.
# Source:   SwarmKit manager/orchestrator/replicated; drain has no start-first.
cluster: {managers: 1, workers: 2, nodes: {m1: {availability: drain}, w2: {availability: pause}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 2}, x-sim: {pull: 3s, start: 200ms}}
timeline:
  - {at: steady + 5s, activate: w2}
  - {at: activate + 5s, drain: w1}
expect:
  - {service: web, running: 0, from: drain + 2s, until: drain + 3s}
  - {service: web, running: 2, within: 500ms..10s, after: drain + 2s}
