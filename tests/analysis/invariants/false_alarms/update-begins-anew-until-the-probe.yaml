cluster: {managers: 3, workers: 0, network: {latency: 100ms}}
services:
  probe: {image: "probe:1", deploy: {mode: global}, networks: [extra-net]}
  extra1: {image: "extra1:1", deploy: {mode: global, update_config: {order: start-first, failure_action: continue}}}
  extra2: {image: "extra2:1", deploy: {placement: {constraints: ["node.role == worker"]}}}
networks:
  extra-net: {}
timeline:
  - {at: 23s, update: extra1, image: "extra:4", x-sim: {fail: start}, deploy: {restart_policy: {max_attempts: 2}}}
  - {at: 150s, create: probe}
seed: 43832
checks: invariants
