# Question: what happens to tasks whose placement was unknown to the manager on which a new cluster is forced?
# Expect:   it places them anew, which is no breach of "task transitions"; what their first nodes say of them it refuses, as
#           SwarmKit does, so they stay ASSIGNED.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
timeline:
  - {at: 66ms, when: {event: TaskPlaced, count: 4}, init_swarm: m3, force_new_cluster: true}
expect:
  - {convergence: waived}
seed: 16
