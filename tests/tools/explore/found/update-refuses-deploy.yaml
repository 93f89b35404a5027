# `explore` found `update-refuses-deploy` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 2, network: {latency: 100ms}, defaults: {plugins: ["csi:extra-storage"]}, nodes: {w1: {labels: {zone: a}}, m1: {labels: {zone: b}}}}
networks:
  net: {}
  extra-net: {}
  extra6-vxlan1: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: "5000"}}
  extra6-vxlan2: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: mine}}
  extra6-net: {}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
  agent: {image: "agent:1", networks: [net], deploy: {mode: global}}
  probe: {image: "probe:1", deploy: {mode: global}}
  extra1: {image: "extra1:1", deploy: {replicas: 3, update_config: {parallelism: 0, order: start-first, failure_action: continue}, rollback_config: {parallelism: 2}}, x-sim: {start: 1s..4s}}
  extra2: {image: "extra2:1", x-sim: {run: 1s..4s}, deploy: {mode: replicated-job, replicas: 3}}
  extra3: {image: "extra3:1", networks: [extra-net], deploy: {mode: global}, volumes: [{type: cluster, source: "group:extra-disks", target: "/data"}]}
  extra4: {image: "extra4:1", deploy: {replicas: 2}}
  extra5: {image: "extra5:1", deploy: {replicas: 6, placement: {max_replicas_per_node: 1}}}
  extra6: {image: "extra6:1", deploy: {replicas: 1}, networks: [extra6-net]}
timeline:
  - {at: 13232ms, update: extra1, image: "extra:71", x-sim: {fail: start}, deploy: {restart_policy: {max_attempts: 2}}}
seed: 1
secrets:
  extra-key: {external: true}
volumes:
  extra-data: {external: true}
checks: invariants
