# Rule:   A manager that loses leadership stops its leader-only components, except the jobs orchestrator.
# Source: SwarmKit manager/manager.go, becomeFollower
checks: all
cluster: {managers: 2}
services:
  www: {image: app:1, deploy: {replicas: 2}}
timeline:
  - {at: steady + 1s, stop_engine: m2, for: 25s, name: outage}
  - {at: outage + 1s, label: m1, labels: {zone: a}, via: m1, refused: leader}  # only m1 logs this, so it wins again
  - {at: outage.end + 1s, when: {leader: m1}, wait: 5s, scale: www, replicas: 4}
expect:
  - {leader: none, at: outage + 24s}
  - {service: www, running: ..4, from: 0s}
  - {service: www, running: 4}
