# `explore` found `registration-crosses-an-expiry` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0, network: {latency: 100ms}}
networks:
  net: {}
  extra-net: {}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
  agent: {image: "agent:1", deploy: {mode: global}}
  extra1: {image: "extra1:1", ports: [{target: 80, published: 18080, mode: host}]}
timeline:
  - {at: 110s, scale: extra1, replicas: 7}
  - {at: 210s, partition: leader, for: 11s}
seed: 315
secrets:
  extra-key: {external: true}
checks: invariants
