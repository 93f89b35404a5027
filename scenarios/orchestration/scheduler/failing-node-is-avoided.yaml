# Rule:   A node on which a service's tasks have failed five times within five minutes is that service's last choice.
# Source: SwarmKit manager/scheduler/scheduler.go, scheduleTaskGroup
checks: all
pins: [choose, delay_of, refusal, handle]
cluster: {managers: 1, workers: 1}
services:
  load: {image: load, deploy: {replicas: 3, placement: {constraints: [node.hostname == m1]}}}
  www: {image: www, deploy: {replicas: 0, restart_policy: {delay: 1s}}, x-sim: {pull: 0s, start: 100ms}}
  other: {image: other}
timeline:
  - {at: 5s, scale: www, replicas: 1}
  - {at: 10s, kill: www, every: 50s, times: 5}
  - {at: kill-5 + 10s, create: other}
expect:
  - {service: www, running: 1, nodes: w1, at: kill-4 + 10s}
  - {service: www, running: 1, nodes: m1}
  - {service: other, running: 1, nodes: w1}
