# Question: does a worker return to gossip when it reconnects after two rotations of the gossip keys?
# Expect:   the SwarmKit limitation `gossip-key-skipped`.
checks: invariants
cluster: {managers: 1, workers: 1}
services:
  web: {image: "web:1", deploy: {mode: global}, ports: ["8080:80"]}
timeline:
  - {at: 11h, partition: w1, port: 2377, for: 14h}
duration: 26h
