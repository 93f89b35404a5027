# Rule:   The heartbeat period of a swarm cannot be negative, and its certificates must last at least an hour.
# Source: SwarmKit manager/controlapi/cluster.go, validateClusterSpec
checks: all
cluster: {managers: 1}
timeline:
  - at: 2s
    api: POST /swarm/update?version=1  # the version is checked last
    body: {Dispatcher: {HeartbeatPeriod: -1000000}}
    refused: heartbeat time period cannot be a negative duration
  - {at: 3s, update_swarm: default, cert_expiry: 59m, refused: minimum certificate expiry time}
  - {at: 4s, update_swarm: default, cert_expiry: 1h}
