# Only m1 has the network's plugin, so the emptier workers cannot take a task.
checks: invariants
cluster: {managers: 1, workers: 2, nodes: {m1: {plugins: ["network:weave"]}}}
networks: {net: {driver: weave}}
services:
  web: {image: app, networks: [net], deploy: {replicas: 3}}
timeline:
  - {at: 10s, scale: web, replicas: 4}
