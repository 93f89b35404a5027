# A busy leader replaces the tasks of a DOWN node after the node has returned.
cluster: {managers: 3, workers: 1, network: {latency: 100ms}, defaults: {plugins: ["csi:extra-storage"]}}
services:
  web: {image: "img0:1"}
  db: {image: "img1:1"}
  extra1: {image: "extra1:1"}
  extra2: {image: "extra2:1"}
  extra3: {image: "extra3:1"}
  extra4: {image: "extra4:1"}
  extra4-late: {image: "extra4-late:1", networks: [extra4-net]}
  extra5: {image: "extra5:1", deploy: {replicas: 3}, volumes: [{type: cluster, source: extra5-a, target: "/extra5-a"}, {type: cluster, source: extra5-b, target: "/extra5-b"}]}
  extra6: {image: "extra6:1", deploy: {replicas: 2, update_config: {parallelism: 0}}, networks: [extra-net]}
networks:
  extra-net: {}
  extra4-net: {ipam: {config: [{subnet: "192.168.111.0/28"}]}}
timeline:
  - {at: 10s, create_volume: extra5-a, driver: extra-storage, scope: multi, sharing: all}
  - {at: 10s, create_volume: extra5-b, driver: extra-storage, scope: multi, sharing: all}
  - {at: 20s, create: extra5}
  - {at: 30s, update: extra3, deploy: {restart_policy: {delay: 1s}}}
  - {at: 30s, create: extra4-late}
  - {at: 30s, scale: extra1, replicas: 5}
  - {at: 30s, update_volume: extra5-a, availability: drain}
  - {at: 30s, partition: leader, for: 10s}
seed: 8000277
volumes:
  extra5-a: {external: true}
  extra5-b: {external: true}
checks: invariants
