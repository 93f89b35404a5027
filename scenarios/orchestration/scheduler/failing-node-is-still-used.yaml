# Rule:   A node on which tasks keep failing still gets them if no other node can.
# Source: SwarmKit manager/scheduler/scheduler.go, scheduleTaskGroup
checks: all
pins: [refusal, handle]
cluster: {managers: 1, workers: 0}
services:
  www: {image: www, deploy: {restart_policy: {delay: 1s}}, x-sim: {pull: 0s, start: 100ms}}
timeline:
  - {at: 5s, kill: www, name: first}
  - {at: first + 1s, when: {service: www, running: 1}, wait: 2s, kill: www, name: second}
  - {at: second + 1s, when: {service: www, running: 1}, wait: 2s, kill: www, name: third}
  - {at: third + 1s, when: {service: www, running: 1}, wait: 2s, kill: www, name: fourth}
  - {at: fourth + 1s, when: {service: www, running: 1}, wait: 2s, kill: www, name: fifth}
  - {at: fifth + 1s, when: {service: www, running: 1}, wait: 2s, kill: www, name: sixth}
expect:
  - {service: www, started: 7}
  - {service: www, running: 1}
