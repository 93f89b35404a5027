# Question: can a manager leave without force while its engine forces a new cluster?
# Expect:   no. The engine handles the two commands in order, and is a manager again by the time it handles the leave.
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
  - {convergence: waived}      # the former managers are never demoted
duration: 25s
