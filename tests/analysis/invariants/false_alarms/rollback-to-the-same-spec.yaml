cluster: {managers: 2, workers: 0}
services:
  extra1: {image: "extra1:1", networks: [extra-net], deploy: {replicas: 3, update_config: {order: start-first}}}
networks:
  extra-net: {}
timeline:
  - {at: 15s, update: extra1, image: "extra:4"}
  - {at: 16s, update: extra1, networks: [extra-net]}
  - {at: 20s, rollback: extra1}
seed: 44280
checks: invariants
