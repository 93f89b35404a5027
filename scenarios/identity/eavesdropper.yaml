# Question: what does an eavesdropper on a worker's links learn?
# Expect:   the traffic between web and db, because an overlay network is unencrypted unless it has the option `encrypted`. The
#           swarm's own traffic, including secrets, is encrypted. (eavesdropper-encrypted.yaml is the same with the option.)
# Source:   moby daemon/libnetwork/drivers/overlay (IPsec for networks with `encrypted`); SwarmKit's mutual TLS.
cluster: {managers: 1, workers: 2}
networks:
  back: {}
services:
  web: {image: web:1, networks: [back], deploy: {placement: {constraints: [node.hostname == w1]}}}
  db: {image: db:1, networks: [back], deploy: {placement: {constraints: [node.hostname == w2]}}}
timeline:
  - {at: steady + 1s, request: db, from: web, rate: 10/s}
  - {at: steady + 5s, eavesdrop: w1, for: 20s}
expect:
  - {violates: nothing in clear}
