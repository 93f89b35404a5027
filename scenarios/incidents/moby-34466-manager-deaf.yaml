# Question: do three managers survive when one of them receives no packets (github:moby/moby#34466)?
# Expect:   yes. Its connections stall in both directions, and it steps down. One of the other two becomes the stable leader.
# Source:   etcd/raft CheckQuorum; SwarmKit manager/state/raft (a candidate must answer a health check).
duration: 150s
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, partition: m1, direction: in}
  - {at: partition + 70s, scale: web, replicas: 6, via: m2}
expect:
  - {leader: [m2, m3], within: 45s, after: partition}
  - {service: web, running: 6, within: 10s, after: scale}
