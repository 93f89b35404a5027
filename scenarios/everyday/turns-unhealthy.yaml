# Question: how long does a container that hangs go on receiving requests?
# Expect:   until three probes in a row have timed out, 35 to 45 s. It is killed after its grace period.
# Source:   moby daemon/health.go; moby#37275.
cluster: {managers: 1, workers: 2}
services:
  web:
    image: shop/web:1
    ports: ["8080:80"]
    healthcheck: {test: [CMD, probe], interval: 10s, timeout: 5s, retries: 3}
    deploy: {replicas: 2}
timeline:
  - {at: steady + 1s, request: web, rate: 10/s, to: m1}
  - {at: steady + 5s, unhealthy: web.1}
expect:
  - {service: web, running: 2, from: unhealthy, until: unhealthy + 35s, nothing_happens: true}
  - {service: web, serving: 2, within: 60s..75s, after: unhealthy}
  - {service: web, lost: 175..225}
