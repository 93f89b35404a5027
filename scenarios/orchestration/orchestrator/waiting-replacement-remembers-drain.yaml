# Rule:   A replacement whose node is drained during its delay is replaced when the delay ends, even if the node is
#         active again by then.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart and waitRestart
checks: all
pins: [delay_of]
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {delay: 20s}}}
timeline:
  - {at: steady + 1s, kill: www.1}
  - {at: kill + 5s, drain: m1}
  - {at: kill + 10s, activate: m1}
expect:
  - {service: www, state: ready, tasks: 1, from: drain, until: kill + 19s}
  - {service: www, running: 1, within: 39s..46s, after: kill}
  - {service: www, state: shutdown, tasks: 1}
  - {event: RestartScheduled, service: www, count: 2}
