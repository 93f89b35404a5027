# Rule:   However a task ends, it is replaced. That waits for its restart policy's `delay`, unless its node is drained.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart and shouldRestart
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, healthcheck: {test: "true", interval: 2s}, deploy: {replicas: 3, restart_policy: {delay: 30s}}}
  agent: {image: app:1, deploy: {mode: global, restart_policy: {delay: 30s}}}
  api: {image: app:1, deploy: {replicas: 0, restart_policy: {delay: 30s}}}
timeline:
  - {at: steady + 1s, exit: www.1, name: ending}
  - {at: ending, exit: agent}
  - {at: ending, oom: www.2}
  - {at: ending, unhealthy: www.3}
  - {at: ending + 15m, fail_tasks: m1, is: rejected, for: 10s, name: rejecting}
  - {at: rejecting, scale: api, replicas: 1}
  - {at: rejecting + 15m, fail_tasks: m1, is: failed, for: 10s, name: failing}
  - {at: failing, scale: api, replicas: 2}
expect:
  - {service: www, started: 6..}
  - {service: www, running: 3}
  - {service: agent, running: 1}
  - {service: api, running: 2}
