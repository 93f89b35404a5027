# Question: why does a query fail after the application has been idle for a while?
# Expect:   the load balancer forgets a connection after 15 minutes. A shorter keepalive prevents that.
# Source:   the IPVS timeout of 900 s; moby#31208.
duration: 2h
cluster: {managers: 1, workers: 1}
networks: {back: {}}
services:
  app: {image: "shop/app:1", networks: [back]}
  db: {image: "postgres:16", networks: [back]}
  tuned-db: {image: "postgres:16", networks: [back], sysctls: {net.ipv4.tcp_keepalive_time: 600}}
timeline:
  - {at: 10s, request: db, from: app, rate: 3/h, reuse: true}
  - {at: 10s, request: tuned-db, from: app, rate: 3/h, reuse: true}
expect:
  - {service: db, lost: 3}
  - {service: tuned-db, lost: 0}
