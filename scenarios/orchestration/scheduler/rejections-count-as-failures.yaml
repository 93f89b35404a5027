# Rule:   A node that keeps rejecting a service's tasks is avoided like one on which they fail.
# Source: SwarmKit manager/scheduler/scheduler.go, updateTask
checks: all
pins: [choose, delay_of, refusal]
cluster: {managers: 1, workers: 1}
services:
  www:
    image: www
    volumes: ["/srv/www:/data"]
    deploy: {replicas: 2, restart_policy: {delay: 1s}}
    x-sim: {pull: 0s, missing: {w1: [/srv/www]}}
expect:
  - {service: www, running: 2, nodes: m1, within: 1m, after: 0s}
