# Rule:   A node on which tasks keep failing still gets them if no other node can.
# Source: SwarmKit manager/scheduler/scheduler.go
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 0}
services:
  web: {image: web, deploy: {restart_policy: {delay: 1s}}, x-sim: {pull: 0s, start: 100ms}}
timeline:
  - {at: 5s, kill: web, every: 70s, times: 6}
expect:
  - {service: web, started: 7}
  - {service: web, running: 1}
