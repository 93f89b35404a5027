# `explore` found `global-job-demanded-on-a-new-node` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 2, network: {latency: 100ms}}
services:
  agent: {image: "agent:1", networks: [net]}
  extra1: {image: "extra1:1", networks: [extra-net], deploy: {mode: global-job}, x-sim: {run: 1s..10s}}
timeline:
  - {at: "4.5s", crash: m3, for: 18s}
seed: 1296
networks:
  net: {}
  extra-net: {}
checks: invariants
