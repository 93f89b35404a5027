# A write of its node replaces a global task, the replacement is restarted, and then the rollback reaches the slot.
cluster: {managers: 2, workers: 1, network: {latency: 100ms}}
services:
  extra1: {image: "extra1:1", deploy: {mode: global, rollback_config: {order: start-first, delay: 8s}}}
  extra2: {image: "extra2:1", deploy: {mode: global}}
  extra2-rival: {image: "extra2-rival:1", deploy: {replicas: 2, resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: extra-gpu, value: 2}}]}}}}
  extra3: {image: "extra3:1"}
  extra4: {image: "extra4:1", networks: [extra4-second]}
  extra5-replicated: {image: "extra5-replicated:1", networks: [extra-net], x-sim: {run: 5s}}
  extra5-global: {image: "extra5-global:1", deploy: {restart_policy: {max_attempts: 2}}, x-sim: {run: 5s}}
networks:
  extra-net: {}
  extra4-first: {ipam: {config: [{subnet: "10.0.200.0/24"}]}}
  extra4-second: {ipam: {config: [{subnet: "10.0.200.0/24"}]}}
timeline:
  - {at: 14s, update: extra3, volumes: [{type: volume, target: data}]}
  - {at: 15s, update: extra1, image: "extra:32"}
  - {at: 71s, update: extra3, volumes: [{type: bind, source: "/missing", target: "/data"}]}
  - {at: 71s, rollback: extra1}
  - {at: 85s, kill: extra1}
seed: 40764
secrets:
  extra-key: {driver: extra-vault}
duration: 314529ms
checks: invariants
