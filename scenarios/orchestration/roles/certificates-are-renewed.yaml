# Rule:   A node renews its certificate again and again before it expires, so it can always restart.
# Source: SwarmKit ca/renewer.go, Start; ca/config.go, calculateRandomExpiry
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1, swarm: {cert_expiry: 1h}}
timeline:
  - {at: 61m, stop_engine: w1, for: 1s}
  - {at: 3h, stop_engine: nodes, for: 1s, name: later}
  - {at: later.end + 30s, label: w1, labels: {zone: a}}
expect:
  - {node: nodes, state: ready, at: 65m}
  - {node: nodes, state: ready}
