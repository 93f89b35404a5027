# Question: the only manager gets a new IP address. Do its workers find it again (github:moby/moby#31135)?
# Expect:   no. They become DOWN, and their replicas move to the manager. They return when they leave and join at the
#           new address. But the manager still announces its old one, so a restart of w1 loses that worker again.
# Source:   SwarmKit manager/state/raft (`reportNewAddress` is disabled); recorded on Docker 29.7.2.
cluster: {managers: 1, workers: 2}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 3}
timeline:
  - {at: steady + 5s, change_address: m1}
  - {at: change_address + 1m, leave: workers}
  - {at: leave + 5s, join: workers}
  - {at: join + 30s, stop_engine: w1, for: 2s}
expect:
  - {node: workers, state: down, within: 8s..17s, after: change_address}
  - {node: m1, running: 3, within: 30s, after: change_address}
  - {node: workers, state: ready, within: 5s, after: join}
  - {node: w1, state: down, within: 8s..17s, after: stop_engine}
  - {service: web, serving: 0..}    # the overlay network keeps the old address
