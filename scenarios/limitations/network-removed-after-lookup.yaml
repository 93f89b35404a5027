# Question: is a service refused whose network is removed at the same time?
# Expect:   the SwarmKit limitation `network-removed-after-lookup`.
checks: invariants
cluster: {managers: 2, workers: 0, network: {latency: 100ms}}
services:
  web: {image: "web:1", networks: [net]}
networks:
  net: {}
timeline:
  - {at: 10s, remove_network: net}
  - {at: 10100ms, create: web}
