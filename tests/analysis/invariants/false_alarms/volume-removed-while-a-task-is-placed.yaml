cluster: {managers: 2, workers: 0, network: {latency: 100ms}, defaults: {plugins: ["csi:extra-storage"]}, nodes: {}}
services:
  probe: {image: "probe:1"}
  web: {image: "img0:1", networks: [net]}
  extra1: {image: "extra1:1", volumes: [{type: cluster, source: extra-data, target: "/data", read_only: true}]}
networks:
  net: {}
  extra-net: {}
timeline:
  - {at: 56ms, create_volume: extra-data, driver: extra-storage}
  - {at: "2.8s", remove_volume: extra-data}
  - {at: 600s, create: probe}
seed: 2649
volumes:
  extra-data: {external: true}
checks: invariants
