cluster: {managers: 2, workers: 0}
networks:
  extra-net: {}
services:
  extra1: {image: "extra1:1", deploy: {mode: global, update_config: {order: start-first}}}
  extra2: {image: "extra2:1", networks: [extra-net]}
timeline:
  - {at: 45s, update: extra1, image: "extra:2"}
  - {at: 47s, create: extra2}
seed: 336
checks: invariants
