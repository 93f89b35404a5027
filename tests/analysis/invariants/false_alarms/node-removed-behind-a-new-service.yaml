# The global orchestrator handles a new service 6 s late, and has not yet seen that a node was removed after it.
cluster: {managers: 3, workers: 2, network: {latency: 100ms}}
services:
  extra1: {image: "extra1:1", deploy: {replicas: 4, update_config: {parallelism: 0}, rollback_config: {parallelism: 2}}}
  extra2: {image: "extra2:1", deploy: {mode: global, resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: extra-gpu, value: 2}}]}}}}
  extra3: {image: "extra3:1"}
  extra4: {image: "extra4:1", deploy: {replicas: 2}, networks: [extra4-second]}
  extra5-replicated: {image: "extra5-replicated:1", networks: [extra-net]}
  extra5-global: {image: "extra5-global:1", networks: [extra-net], deploy: {mode: global}, x-sim: {run: 5s}}
networks:
  extra-net: {}
  extra4-first: {ipam: {config: [{subnet: "fd00:1::/120"}]}}
  extra4-second: {ipam: {config: [{subnet: "fd00:1::/120"}]}}
timeline:
  - {at: 14s, api: "POST /networks/create", body: {Name: extra6, Driver: overlay}}
  - {at: 14s, api: "POST /networks/create", body: {Name: extra6-a, Driver: overlay, IPAM: {Config: [{Subnet: "172.29.1.0/24", IPRange: "172.29.1.0/32"}]}}}
  - {at: 14s, update: extra3, volumes: [{type: volume, source: extra-path, target: "/data"}]}
  - {at: 14s, update: extra2, image: "extra:14"}
  - {at: 14s, update: extra1, image: "extra:18"}
  - {at: 16s, create: extra5-replicated}
  - {at: 16224ms, remove_network: extra4-first}
  - {at: 16s, update: extra1, deploy: {restart_policy: {delay: 1s}}}
  - {at: 16381ms, create_network: extra5-replicated}
  - {at: 28s, rotate_ca: default}
  - {at: 28s, update: extra1, image: "extra:5"}
  - {at: 28s, api: "POST /services/create", body: {Name: extra6-0, TaskTemplate: {ContainerSpec: {Image: "extra6:1"}, Networks: [{Target: extra6}]}}}
  - {at: 28s, api: "POST /services/create", body: {Name: extra6-1, TaskTemplate: {ContainerSpec: {Image: "extra6:1"}, Networks: [{Target: extra6}]}}}
  - {at: 28s, api: "POST /services/create", body: {Name: extra6-2, TaskTemplate: {ContainerSpec: {Image: "extra6:1"}, Networks: [{Target: extra6}]}}}
  - {at: 28s, update: extra3, force: true}
  - {at: 31s, crash: m1, for: 43s}
  - {at: 42138ms, remove_node: w2}
  - {at: 43s, create: extra5-global}
  - {at: 43s, create_network: extra5-global}
seed: 42283
volumes:
  extra-path: {name: "/data"}
checks: invariants
