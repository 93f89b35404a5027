# Rule:   A removed node cannot register again, so it gets no more tasks.
# Source: SwarmKit manager/dispatcher/dispatcher.go, register and ca/auth.go, AuthorizeOrgAndRole
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, remove_node: w1, force: true}
  - {at: remove_node + 30s, update: www, image: app:2}
expect:
  - {service: www, running: 0, nodes: w1, within: 20s, after: remove_node}
  - {event: SessionFailed, node: w1, why: was removed from swarm, until: remove_node + 10s}
  - {service: www, started: 3}
  - {service: www, running: 1}
