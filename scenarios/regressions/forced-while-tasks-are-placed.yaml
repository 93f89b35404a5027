# Question: what happens to tasks whose placement was unknown to the manager on which a new cluster is forced?
# Expect:   the manager places them again, which does not violate "task transitions". As in SwarmKit, it rejects status
#           reports from their original nodes, so the tasks stay ASSIGNED.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
timeline:
  - {at: 66ms, when: {event: TaskPlaced, count: 4}, init_swarm: m3, force_new_cluster: true}
expect:
  - {convergence: waived}
seed: 16
