# `explore` found `long-delay-hides-a-failure` with this scenario.
# Saved by swarmsim 0.10.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
  agent: {image: "agent:1", networks: [net], deploy: {mode: global}}
  extra1: {image: "extra1:1"}
  extra2-holder: {image: "extra2-holder:1", deploy: {replicas: 2, placement: {constraints: ["node.hostname == m2"]}}, networks: [extra2-net]}
  extra3: {image: "extra3:1", deploy: {replicas: 2, resources: {reservations: {cpus: "1000"}}}}
  extra4: {image: "extra4:1", deploy: {replicas: 3, update_config: {failure_action: rollback}, rollback_config: {delay: 7s}}}
  extra5: {image: "extra5:1"}
  extra6: {image: "extra6:1"}
timeline:
  - {at: 200ms, update: extra4, x-sim: {run: 2s}, deploy: {restart_policy: {max_attempts: 2}}}
seed: 31
networks:
  net: {}
  extra2-net: {ipam: {config: [{subnet: "192.168.227.0/29"}]}}
checks: invariants
