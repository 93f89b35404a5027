# Question: what happens to the services that need a database while its node is down?
# Expect:   api keeps exiting and uses up its three attempts before db is back. From then on, all requests to web fail.
# Source:   Docker's documentation of restart_policy; a swarm ignores depends_on.
cluster: {managers: 1, workers: 2}
services:
  db:
    image: postgres:16
    volumes: ["data:/var/lib/postgresql/data"]
    deploy: {placement: {constraints: [node.hostname == w1]}}
  api:
    image: shop/api:1
    deploy:
      placement: {constraints: [node.hostname == w2]}
      restart_policy: {condition: on-failure, max_attempts: 3}
    x-sim: {needs: db}
  web:
    image: shop/web:1
    deploy: {placement: {constraints: [node.hostname == w2]}}
    x-sim: {needs: {api: fail}}
volumes: {data: {}}
timeline:
  - {at: steady + 5s, crash: w1, for: 60s}
expect:
  - {service: db, serving: 1}
  - {service: api, running: 0}
  - {service: web, running: 1}
  - {service: web, serving: 0, within: 1s, after: crash}
  - {violates: applications}
