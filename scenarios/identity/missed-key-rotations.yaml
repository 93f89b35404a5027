# Question: a firewall keeps a worker from its managers for two days, while its containers and gossip keep running. How
#           long do its published ports still reach tasks on other nodes?
# Expect:   until it has missed two rotations of the gossip keys, after 12 to 24 hours. Then it cannot exchange gossip with
#           any node, so its load balancer has only local tasks. Opening the firewall makes it READY, but Docker adds
#           only the newest key, which is not in use yet. Gossip returns at the next rotation, or with an engine restart.
# Source:   SwarmKit manager/keymanager, moby daemon/libnetwork/agent.go (three keys are kept, the middle one encrypts).
#           This was read in the source (`handleKeyChange`), not recorded on a real swarm.
duration: 62h
cluster: {managers: 3, workers: 2}
services:
  web: {image: nginx:1.27, ports: ["8080:80"], deploy: {replicas: 2, placement: {constraints: [node.role == manager]}}}
timeline:
  - {at: 1h, partition: w1, port: 2377, for: 48h, name: firewall}
  - {at: firewall + 10m, request: web, rate: 10/h, to: w1, for: 22h, name: served}
  - {at: 25h, request: web, rate: 10/h, to: w1, for: 22h, name: in-vain}
  - {at: firewall.end + 2m, request: web, rate: 10/h, to: w1, for: 10h, name: still-in-vain}
  - {at: 60h5m, request: web, rate: 10/h, to: w1, for: 1h, name: served-again}
expect:
  - {node: w1, state: down, from: firewall + 20s, until: firewall.end}
  - {node: w1, state: ready, within: 1ms..2m, after: firewall.end}
  - {service: web, lost: 320}
