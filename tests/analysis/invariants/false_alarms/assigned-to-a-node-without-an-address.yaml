# The state before the last command is judged just as a rejected task's replacement is assigned.
cluster: {managers: 3, workers: 3, network: {latency: 100ms}, swarm: {task_history_limit: 1}}
services:
  web: {image: "img0:1", deploy: {replicas: 3}, networks: [net]}
  db: {image: "img1:1"}
  probe: {image: "probe:1"}
  extra1: {image: "extra1:1", deploy: {mode: global}}
  extra2-job: {image: "extra2-job:1", x-sim: {run: 1s}, deploy: {resources: {reservations: {memory: "5G"}}, mode: global-job}}
  extra2: {image: "extra2:1", deploy: {resources: {reservations: {memory: "5G"}}, replicas: 5}}
  extra3: {image: "extra3:1", deploy: {replicas: 3, restart_policy: {max_attempts: 1}}, networks: [extra-net]}
  extra4-holder: {image: "extra4-holder:1", deploy: {replicas: 2, placement: {constraints: ["node.hostname == w2"]}}, networks: [extra4-net]}
  extra4: {image: "extra4:1", deploy: {replicas: 2, placement: {constraints: ["node.hostname == w2"]}}, networks: [extra4-net]}
  extra5: {image: "extra5:1", deploy: {replicas: 2}}
  extra6: {image: "extra6:1", deploy: {replicas: 6, restart_policy: {delay: 40s}}}
networks:
  net: {}
  extra-net: {}
  extra4-net: {ipam: {config: [{subnet: "192.168.119.0/29"}]}}
timeline:
  - {at: 130ms, create: extra2}
  - {at: "6.3s", label: m3, labels: {extra2: a}}
  - {at: "9.8s", drain: m2}
  - {at: 12s, remove: extra5}
  - {at: 17s, create: extra4}
  - {at: 18s, remove: extra4-holder}
  - {at: 24s, remove_node: w2, force: true}
  - {at: 24330ms, label: w1, labels: {extra2: b}}
  - {at: 28s, scale: extra6, replicas: 3}
  - {at: 29790ms, crash: leader, for: 14581ms}
  - {at: 43s, remove: extra2}
  - {at: 180s, create: probe}
  - {at: 485559ms, update: extra4, deploy: {placement: {constraints: []}, resources: {}}}
  - {at: 486548ms, update: extra3, force: true}
  - {at: 787553ms, update: extra4, networks: []}
seed: 811417
secrets:
  extra-key: {driver: extra-vault}
duration: 1087s
checks: invariants
