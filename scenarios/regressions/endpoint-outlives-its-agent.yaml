# Question: do load balancers forget a container that was started by an earlier agent of its node?
# Expect:   yes. w1 cannot join the managers, so its agent stops and restarts, while gossip and the container keep
#           running.
cluster: {managers: 2, workers: 1, network: {latency: 100ms}}
networks:
  net: {}
services:
  agent: {image: "agent:1", networks: [net], deploy: {mode: global}}
  probe: {image: "probe:1"}
timeline:
  - {at: 500ms, partition: m1, for: 80s, peers: w1}
  - {at: 53514ms, promote: w1}
  - {at: 300s, create: probe}
seed: 1531
checks: invariants
