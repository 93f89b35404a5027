# Rule:   A task whose container has exited is removed from the load balancers at once, whatever the exit code.
# Source: Docker daemon/libnetwork/agent.go, deleteServiceInfoFromCluster
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, ports: ["8080:80"], deploy: {mode: global}}
  done: {image: app:1, ports: ["8081:80"], deploy: {mode: global}}
  leaks: {image: app:1, ports: ["8082:80"], deploy: {mode: global, resources: {limits: {memory: 64M}}}}
timeline:
  - {at: steady + 2s, kill: www.w1}
  - {at: kill, exit: done.w1}
  - {at: kill, oom: leaks.w1}
  - {at: kill + 1s, request: www, rate: 10/s, for: 2s}
  - {at: kill + 1s, request: done, rate: 10/s, for: 2s}
  - {at: kill + 1s, request: leaks, rate: 10/s, for: 2s}
expect:
  - {service: www, serving: 1, at: kill + 1s}
  - {service: www, lost: 0, nothing_happens: true}
  - {service: done, lost: 0, nothing_happens: true}
  - {service: leaks, lost: 0, nothing_happens: true}
