cluster: {managers: 2, workers: 2, network: {latency: 100ms}}
services:
  probe: {image: "probe:1"}
  web: {image: "img0:1"}
  extra1: {image: "extra1:1", deploy: {mode: global}, ports: [{target: 80, published: 18080, mode: host}]}
  extra2: {image: "extra2:1", networks: [extra-net], deploy: {mode: global}}
networks:
  net: {}
  extra-net: {}
timeline:
  - {at: 3s, update: extra2, ports: [{target: 80, published: 18080, mode: host}]}
  - {at: 600s, create: probe}
seed: 97224
secrets:
  extra-key: {external: true}
checks: invariants
