# Rule:   A node on which tasks keep failing still gets them if no other node can.
# Source: SwarmKit manager/scheduler/scheduler.go
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 0}
services:
  www: {image: www, deploy: {restart_policy: {delay: 1s}}, x-sim: {pull: 0s, start: 100ms}}
timeline:
  - {at: 5s, kill: www, every: 70s, times: 6}
expect:
  - {service: www, started: 7}
  - {service: www, running: 1}
