# Question: do tasks move to a node that joins (github:moby/moby#24103)?
# Expect:   yes, one at a time, so a service is never missing more than one task. With plain SwarmKit the node stays empty.
# Source:   swarmsim/components/rebalancer.py. The scenario fails without its `components` line.
components: [swarmsim.components:Rebalancer]
cluster: {managers: 1, workers: 2, nodes: {m1: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 9}}
timeline:
  - {at: steady + 5s, join: w3}
expect:
  - {node: w3, running: 3, within: 30s, after: join}
  - {service: web, running: 8.., from: join, nothing_happens: true}
