cluster: {managers: 3, workers: 3}
services:
  probe: {image: "probe:1"}
  extra1: {image: "extra1:1", networks: [extra-net], healthcheck: {test: "true"}, deploy: {mode: global, update_config: {order: start-first, failure_action: continue}}}
networks:
  extra-net: {}
timeline:
  - {at: 37s, update: extra1, x-sim: {run: 2s}, deploy: {restart_policy: {max_attempts: 2}}}
  - {at: 100s, create: probe}
seed: 7002136
checks: invariants
