# Question: how do preferences spread tasks, when there are more of them and when there are fewer?
# Expect:   each value of the label gets a third of the tasks, and a missing label counts as a value. Scaling down
#           ignores preferences, so it leaves one task on each node.
# Source:   SwarmKit manager/scheduler/nodeset.go, orchestrator/replicated/services.go.
duration: 16s
cluster:
  managers: 1
  workers: 3
  nodes: {w1..w2: {labels: {zone: a}}, w3: {labels: {zone: b}}}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 6, placement: {preferences: [{spread: node.labels.zone}]}}
    x-sim: {pull: 0s, start: 0s, stop: 0s}
timeline:
  - {at: 200ms, create: web}
  - {at: 4s, scale: web, replicas: 12, name: more}
  - {at: 8s, scale: web, replicas: 4, name: fewer}
expect:
  - {node: [m1, w3], running: 2, from: create + 500ms, until: more}
  - {node: w1..w2, running: 1, from: create + 500ms, until: more}
  - {node: [m1, w3], running: 4, from: more + 500ms, until: fewer}
  - {node: w1..w2, running: 2, from: more + 500ms, until: fewer}
  - {node: [m1, w1, w2, w3], running: 1}
