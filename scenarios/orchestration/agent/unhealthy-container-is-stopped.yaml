# Rule:   A running container that fails `retries` health checks in a row is stopped. Its task fails, unless the
#         container then exits with 0, which makes it COMPLETE.
# Source: Docker daemon/cluster/executor/container/controller.go, Wait and SwarmKit agent/exec/controller.go, Do
checks: all
cluster: {managers: 1}
x-checked: &checked
  image: app:1
  stop_grace_period: 1s
  healthcheck: {test: [CMD, check], interval: 2s, timeout: 1s, retries: 3}
services:
  www: *checked
  db: {image: app:1}
  graceful: {<<: *checked, x-sim: {needs: {db: unhealthy}, stop_exit: 0}}
timeline:
  - {name: brief, at: steady + 1s, unhealthy: www.1, for: 3s}
  - {name: lasting, at: brief + 20s, unhealthy: www.1}
  - {at: lasting, scale: db, replicas: 0}
  - {at: lasting, when: {event: ContainerExited, service: graceful}, scale: db, replicas: 1, name: ended}
expect:
  - {service: www, state: running, tasks: 1, from: brief, until: lasting + 4s}
  - {service: www, running: 0, reached_within: 4s..12s, after: lasting}
  - {service: www, state: failed, tasks: 1, at: lasting + 12s}
  - {service: www, started: 2}
  - {service: graceful, state: complete, tasks: 1, at: ended + 1s}
