# The service and its tasks take all five addresses, so none is left for the node until a task is rejected.
cluster: {managers: 1, workers: 0}
networks:
  net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}
services:
  web: {image: "web:1", networks: [net], deploy: {replicas: 8}}
  probe: {image: "probe:1"}
timeline:
  - {at: 80s, create: probe}
checks: invariants
