# `explore` found `vxlan-id-given-twice` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
networks:
  extra2-vxlan1: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: "5000"}}
  extra2-vxlan2: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: "5000"}}
seed: 8
duration: 4m
checks: invariants
