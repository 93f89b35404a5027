# Question: what does an eavesdropper on a worker's links learn when the containers' network is encrypted?
# Expect:   nothing. (eavesdropper.yaml is the same without the option.)
# Source:   moby daemon/libnetwork/drivers/overlay (IPsec for networks with `encrypted`).
cluster: {managers: 1, workers: 2}
networks:
  back: {driver_opts: {encrypted: ""}}
services:
  web: {image: web:1, networks: [back], deploy: {placement: {constraints: [node.hostname == w1]}}}
  db: {image: db:1, networks: [back], deploy: {placement: {constraints: [node.hostname == w2]}}}
timeline:
  - {at: steady + 1s, request: db, from: web, rate: 10/s}
  - {at: steady + 5s, eavesdrop: w1, for: 20s}
