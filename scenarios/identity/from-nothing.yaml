# Question: how is a swarm formed from independent hosts?
# Expect:   commands are refused until one host has initialized a swarm. The others join it with a token, and services run.
# Source:   moby daemon/cluster/swarm.go, SwarmKit node/node.go.
cluster: {managers: 3, workers: 3, swarm: none}
services:
  web: {image: nginx:1.27, deploy: {replicas: 6}}
timeline:
  - {at: 1s, drain: m1, refused: Use "docker swarm init" or "docker swarm join" to connect this node to swarm}
  - {at: 2s, init_swarm: m1}
  - {at: 5s, join: [m2, m3], as: manager, name: managers-join}
  - {at: 10s, join: workers, name: workers-join}
  - {at: 15s, update: web, force: true}     # a swarm does not rebalance tasks, so force an update to spread them
expect:
  - {leader: none, until: init_swarm, nothing_happens: true}
  - {leader: m1}
  - {node: nodes, state: ready}
  - {service: web, running: 6}
