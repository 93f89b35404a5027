# `explore` found `constraints-not-enforced` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 1, network: {latency: 100ms}, defaults: {plugins: ["csi:extra-storage"]}}
networks:
  net: {}
  extra-net: {}
  extra4-vxlan1: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: "5000"}}
  extra4-vxlan2: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: "5000"}}
  extra4-net: {}
services:
  agent: {image: "agent:1", networks: [net], deploy: {mode: global}}
  extra1: {image: "extra1:1", networks: [extra-net]}
  extra2: {image: "extra2:1"}
  extra3: {image: "extra3:1", deploy: {mode: global}}
  extra5: {image: "extra5:1", deploy: {mode: global}}
timeline:
  - {at: 290ms, update: extra5, image: "extra:58"}
  - {at: "6.3s", create_volume: extra-data, driver: extra-storage}
  - {at: "7.6s", drain: m3}
  - {at: 19s, update: extra3, deploy: {placement: {constraints: ["node.labels.disk != old"]}}}
  - {at: 26s, label: m1, labels: {disk: old}}
seed: 145
secrets:
  extra-key: {external: true}
duration: 4m
checks: invariants
