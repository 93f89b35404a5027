# Rule:   A task fails without ever being RUNNING if its container turns unhealthy or crashes before a check has passed.
#         A container that exits with 0 before that completes its task.
# Source: Docker daemon/cluster/executor/container/controller.go, Start
checks: all
pins: [refusal]
cluster: {managers: 1}
x-checked: &checked
  image: app:1
  healthcheck: {test: [CMD, check], interval: 3s, retries: 2}
  deploy: {restart_policy: {condition: none}}
services:
  hangs: {<<: *checked, x-sim: {pull: 1s, start: 1s, health: never}}
  crashes: {<<: *checked, image: app:2, ports: ["8080:80"], x-sim: {pull: 1s, start: 1s, run: 1s, exit: 1}}
  done: {<<: *checked, image: app:3, x-sim: {pull: 1s, start: 1s, run: 1s}}
expect:
  - {service: hangs, state: starting, tasks: 1, from: 3s, until: 8s}
  - {service: hangs, state: running, tasks: 0, from: 0s}
  - {service: hangs, state: failed, tasks: 1, at: 10s}
  - {service: hangs, running: 0, from: 10s}
  - {service: crashes, running: 0, from: 4s}
  - {service: crashes, state: failed, tasks: 1}
  - {event: TaskChanged, service: crashes, now: RUNNING, count: 0}
  - {event: EndpointLearned, service: crashes, count: 0, until: 10s}
  - {event: TaskChanged, service: crashes, was: STARTING, now: FAILED, exit_code: 1}
  - {event: TaskChanged, service: hangs, now: FAILED, error: unhealthy container}
  - {service: done, state: complete, tasks: 1}
