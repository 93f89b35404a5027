# Rule:   A running container that fails `retries` health checks in a row is stopped, and its task fails.
# Source: Docker daemon/cluster/executor/container/controller.go, Wait
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, stop_grace_period: 1s, healthcheck: {test: [CMD, check], interval: 2s, timeout: 1s, retries: 3}}
timeline:
  - {name: brief, at: steady + 1s, unhealthy: www.1, for: 3s}
  - {name: lasting, at: brief + 20s, unhealthy: www.1}
expect:
  - {service: www, state: running, tasks: 1, from: brief, until: lasting + 4s}
  - {service: www, running: 0, reached_within: 4s..12s, after: lasting}
  - {service: www, state: failed, tasks: 1, at: lasting + 12s}
  - {service: www, started: 2}
