# Question: can a manager leave without force while its engine forces a new cluster?
# Expect:   no. The engine does one after the other, and then it is a manager again.
cluster: {managers: 3, workers: 0}
services:
  db: {image: "img1:1"}
networks:
  net: {}
timeline:
  - {at: 19024ms, activate: m2}
  - {at: 19s, when: {event: EntriesApplied, count: 2}, init_swarm: m2, force_new_cluster: true}
  - {at: 19037ms, leave: m2, refused: participating as a manager}
seed: 101261
expect:
  - {leader: m2}
  - {convergence: waived}      # nobody demotes the former managers
duration: 25s
