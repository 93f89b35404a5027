# Question: what happens to an endpoint that a node learned of too early, when the node leaves that network?
# Expect:   the node forgets the endpoint, and sends it no traffic after rejoining the network.
cluster: {managers: 2, workers: 3}
services:
  web: {image: "img0:1"}
  probe: {image: "probe:1", deploy: {mode: global}, networks: [extra-net]}
  extra1: {image: "extra1:1", deploy: {resources: {reservations: {cpus: "1.5"}}, mode: replicated-job, replicas: 3}, networks: [extra-net], x-sim: {run: 1s..10s}}
networks:
  extra-net: {}
timeline:
  - {at: 10s, update: extra1, deploy: {restart_policy: {condition: on-failure}}}
  - {at: 10289ms, update: extra1, deploy: {resources: {reservations: {cpus: "3"}}}}
  - {at: 120s, create: probe}
seed: 90064
checks: invariants
