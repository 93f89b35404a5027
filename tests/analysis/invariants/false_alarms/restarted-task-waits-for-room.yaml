cluster: {managers: 3, workers: 1, network: {latency: 100ms}}
services:
  probe: {image: "probe:1"}
  extra1: {image: "extra1:1", networks: [extra-net], x-sim: {run: 1s..10s}, deploy: {mode: global-job}}
  extra2: {image: "extra2:1", deploy: {resources: {reservations: {cpus: "3"}}, mode: global}}
networks:
  extra-net: {}
timeline:
  - {at: 20s, update: extra1, deploy: {resources: {reservations: {cpus: "3"}}}}
  - {at: 100s, create: probe}
seed: 58976
checks: invariants
