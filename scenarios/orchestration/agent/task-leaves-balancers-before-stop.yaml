# Rule:   A task leaves the load balancers 2 s before its container is stopped, so that no request is lost.
# Source: Docker daemon/cluster/executor/container/controller.go, Shutdown
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, ports: ["8080:80"], deploy: {mode: global}, x-sim: {stop: 10ms}}
  plain: {image: app:1, deploy: {mode: global}, x-sim: {stop: 10ms}}    # on no network, so it does not wait
timeline:
  - {at: steady + 2s, request: www, rate: 50/s, takes: 200ms, for: 6s}
  - {at: request + 1s, drain: w1}
expect:
  - {service: www, serving: 1, within: 2s, after: drain}
  - {service: www, running: 1, within: 3s..4s, after: drain}
  - {service: www, lost: 0}
  - {service: plain, running: 1, within: 2s, after: drain}
