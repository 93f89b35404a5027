# Question: an update adds a constraint that no node meets, just after one node has died and another has lost gossip.
# How long is each service away?
duration: 100s
cluster: {managers: 1, workers: 4, nodes: {m1: {availability: drain}}}
networks: {lab: {}}
services:
  store: {image: "store:1", networks: [lab], deploy: {placement: {constraints: [node.hostname == w1]}}}
  api: {image: "api:1", networks: [lab], deploy: {placement: {constraints: [node.hostname == w2]}}}
  search: {image: "search:1", networks: [lab], deploy: {placement: {constraints: [node.hostname == w3]}}}
timeline:
  - {at: steady + 6s, crash: w2, for: 35s}
  - {at: steady + 6s, partition: w3, port: 7946, for: 25s}
  - {at: crash + 1s, update: store, deploy: {placement: {constraints: [node.hostname == w1, node.hostname == w4]}}}
