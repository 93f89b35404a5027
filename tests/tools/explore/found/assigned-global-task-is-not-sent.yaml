# `explore` found `assigned-global-task-is-not-sent` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 2, workers: 1, network: {latency: 100ms}}
networks:
  net: {}
  extra-net: {}
  extra6-vxlan1: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: "5000"}}
  extra6-net: {}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
  agent: {image: "agent:1", networks: [net], deploy: {mode: global}}
  extra1: {image: "extra1:1"}
  extra2: {image: "extra2:1", x-sim: {run: 1s..4s}, deploy: {mode: replicated-job, replicas: 3}}
  extra4: {image: "extra4:1"}
  extra5: {image: "extra5:1", deploy: {replicas: 6}}
timeline:
  - {at: 15s, create_network: extra6-net2}
  - {at: 22s, scale: extra4, replicas: 6}
  - {at: 24s, remove_network: extra6-net2}
seed: 101
secrets:
  extra-key: {external: true}
checks: invariants
