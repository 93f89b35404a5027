# Rule:   If an unhealthy container cannot be killed, its task fails if it is STARTING, but stays RUNNING otherwise.
# Source: Docker daemon/cluster/executor/container/controller.go, Start and Wait
checks: all
cluster: {managers: 1}
x-checked: &checked
  stop_grace_period: 1s
  healthcheck: {test: [CMD, check], interval: 2s, timeout: 1s, retries: 3}
services:
  young: {<<: *checked, image: app:1, x-sim: {pull: 0s, start: 100ms, health: 3s}}
  old: {<<: *checked, image: app:2, x-sim: {pull: 0s, start: 100ms}}
timeline:
  - {at: 1s, unkillable: young.1, for: 60s}
  - {at: 4s, unkillable: old.1, for: 60s}
expect:
  - {event: TaskChanged, service: young, was: STARTING, now: FAILED, error: shutdown failed, until: 60s}
  - {service: old, state: running, tasks: 1, from: 4s, until: 60s}
  - {service: old, started: 2}
