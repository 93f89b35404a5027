# The updater takes its last slot as a task fails, but that write is committed 0.4 s after the failure.
cluster: {managers: 2, workers: 0, network: {latency: 100ms}, nodes: {m1: {labels: {zone: b}, generic_resources: ["extra-gpu=3", "extra-ssd=1"], plugins: ["csi:extra-storage", "volume:extra-plugin", "log:extra-plugin"]}}}
services:
  web: {image: "img0:1", deploy: {replicas: 3}}
  extra1: {image: "extra1:1", deploy: {replicas: 3, placement: {preferences: [{spread: node.id}, {spread: node.labels.rack}]}}}
  extra2: {image: "extra2:1"}
  extra3: {image: "extra3:1", deploy: {replicas: 2, restart_policy: {condition: on-failure}}, healthcheck: {test: "true", interval: 1s}}
  extra4: {image: "extra4:1", networks: [extra4-net]}
  extra4-late: {image: "extra4-late:1", networks: [extra4-net]}
  extra5: {image: "extra5:1"}
  extra6: {image: "extra6:1", deploy: {mode: global, update_config: {order: start-first, delay: 6s}}}
timeline:
  - {at: 28s, scale: extra2, replicas: 2}
  - {at: 42s, update: extra3, deploy: {restart_policy: {max_attempts: 1}}}
  - {at: 42s, fail_tasks: m1, for: 18s}
seed: 811368
duration: 402707ms
networks:
  extra4-net: {ipam: {config: [{subnet: "192.168.88.0/29"}, {subnet: "192.168.88.8/29"}, {subnet: "192.168.88.16/30"}]}}
checks: invariants
