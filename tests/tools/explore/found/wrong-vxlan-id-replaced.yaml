# `explore` found `wrong-vxlan-id-replaced` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
networks:
  extra6-vxlan2: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: mine}}
seed: 1
checks: invariants
