cluster: {managers: 1, workers: 0}
services:
  probe: {image: "probe:1"}
  extra1: {image: "extra1:1", deploy: {replicas: 6, update_config: {order: start-first}}, x-sim: {health: 3s}}
timeline:
  - {at: 80s, update: extra1, image: "extra:4"}
  - {at: 200s, create: probe}
seed: 640
checks: invariants
