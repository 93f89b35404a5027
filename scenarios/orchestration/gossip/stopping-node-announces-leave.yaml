# Rule:   An engine that stops gracefully tells the others, so they drop it at once instead of suspecting it.
# Source: Docker daemon/libnetwork/networkdb/cluster.go, clusterLeave
checks: all
cluster: {managers: 1, workers: 5}
timeline:
  - {at: 5s, stop_engine: w1}
expect:
  - {node: w1, gossip: dead, within: 2s, after: stop_engine}
