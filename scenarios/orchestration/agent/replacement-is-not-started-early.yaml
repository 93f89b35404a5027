# Rule:   A node takes a task only as far as its desired state, so a prepared replacement waits until it is released.
# Source: SwarmKit agent/exec/controller.go, Do
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {delay: 20s}}}
timeline:
  - {at: steady + 1s, kill: www.1}
expect:
  - {service: www, state: ready, tasks: 1, at: kill + 19s}
  - {service: www, running: 0, from: kill + 1s, until: kill + 20s}
  - {service: www, running: 1}
