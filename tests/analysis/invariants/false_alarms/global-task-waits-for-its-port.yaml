cluster: {managers: 2, workers: 0, network: {latency: 100ms}}
networks:
  extra-net1: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: "5000"}}
  extra-net2: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: "5000"}}
services:
  probe: {image: "probe:1"}
  extra1: {image: "extra1:1", ports: [{target: 80, published: 18080, mode: host}], deploy: {mode: global}}
  extra2: {image: "extra2:1", ports: [{target: 80, published: 18080, mode: host}], deploy: {replicas: 6}}
timeline:
  - {at: 600ms, create: extra2}
  - {at: 200s, create: probe}
seed: 344
checks: invariants
