# Question: how much downtime do two replicas on two workers get, if each worker fails about once a month?
# Expect:   a few minutes a year for web, because its replicas end up on one node. db waits for each repair of w1.
# Source:   SwarmKit manager/scheduler, which places only new tasks; Docker: force the swarm to rebalance.
cluster: {managers: 1, workers: 2}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 2, placement: {constraints: [node.role == worker]}}
  db:
    image: postgres:16
    volumes: [data:/var/lib/postgresql/data]
    deploy: {placement: {constraints: [node.hostname == w1]}}
volumes: {data: {}}
duration: 365d
timeline:
  - {crash: workers, mtbf: 30d, mttr: 1h}
expect:
  - {service: web, uptime: 99.95%}
