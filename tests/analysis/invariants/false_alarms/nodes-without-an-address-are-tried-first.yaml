# Only one node has an address on the network. The scheduler tries each of the others five times.
checks: invariants
cluster: {managers: 1, workers: 3}
networks:
  small: {ipam: {config: [{subnet: 192.168.223.0/29}]}}
services:
  idle: {image: "idle:1", deploy: {replicas: 0}, networks: [small]}
  web: {image: "web:1", networks: [small]}
timeline: [{at: 10s, scale: web, replicas: 2}]
duration: 5m
