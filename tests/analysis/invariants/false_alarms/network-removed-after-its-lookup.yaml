cluster: {managers: 2, workers: 0, network: {latency: 100ms}, defaults: {plugins: ["csi:extra-storage"]}, nodes: {}}
services:
  web: {image: "img0:1"}
  extra1: {image: "extra1:1", networks: [extra-net]}
networks:
  net: {}
  extra-net: {}
timeline:
  - {at: 17ms, create_volume: extra-data, driver: extra-storage}
  - {at: "1.6s", remove_network: extra-net}
seed: 95113
secrets:
  extra-key: {driver: extra-vault}
duration: 5m
checks: invariants
