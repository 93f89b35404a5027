# Rule:   A manager that missed a committed command cannot become the leader, so the command survives a failover.
# Source: Raft paper, section 5.4.1; etcd log.go, isUpToDate
checks: all
cluster: {managers: 3, raft: {check_quorum: false}}
services:
  www: {image: app:1, x-sim: {starts_on: m2}}
timeline:
  - {at: steady + 1s, partition: m3, peers: m1}
  - {at: partition + 1s, scale: www, replicas: 2}
  - {at: partition + 2s, crash: m1}
  - {at: partition + 2s, freeze: m2, for: 18s}  # so m3 is the first to ask for votes
expect:
  - {leader: m2}
  - {service: www, running: 2}
