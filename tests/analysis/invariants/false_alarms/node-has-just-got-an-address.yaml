# The state before the last command is judged just after rejections have freed an address for the node.
cluster: {managers: 3, workers: 1, network: {latency: 100ms}}
networks:
  net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}
services:
  web: {image: "web:1", networks: [net], deploy: {replicas: 8}}
  probe: {image: "probe:1"}
timeline:
  - {at: 67505ms, create: probe}
seed: 122
checks: invariants
