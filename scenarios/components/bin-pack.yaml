# Question: is there room for a large task after many small ones?
# Expect:   yes, because the small tasks fill one node at a time. SwarmKit spreads them out, so the large task has to wait.
# Source:   swarmsim/components/bin_pack.py. The scenario fails without its `components` line.
components: [swarmsim.components:BinPack]
cluster: {managers: 1, workers: 3, nodes: {m1: {availability: drain}}}
services:
  small: {image: "small:1", deploy: {replicas: 12, resources: {reservations: {memory: 1G}}}}
  large: {image: "large:1", deploy: {resources: {reservations: {memory: 6G}}}}
timeline:
  - {at: steady + 5s, create: large}
expect:
  - {service: large, running: 1, within: 10s, after: create}
