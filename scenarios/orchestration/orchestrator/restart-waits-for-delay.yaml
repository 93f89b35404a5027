# Rule:   A replacement starts after the `delay` of its restart policy, which may be zero and is 5 s by default.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart and DelayStart
checks: all
pins: [delay_of, handle]
cluster: {managers: 1}
services:
  plain: {image: app:1, x-sim: {start: 100ms}}
  unset: {image: app:1, deploy: {restart_policy: {condition: any}}, x-sim: {start: 100ms}}
  slow: {image: app:1, deploy: {restart_policy: {delay: 12s}}, x-sim: {start: 100ms}}
  fast: {image: app:1, deploy: {restart_policy: {delay: 0s}}, x-sim: {start: 100ms}}
  agent: {image: app:1, deploy: {mode: global, restart_policy: {delay: 12s}}, x-sim: {start: 100ms}}
timeline:
  - {at: steady + 1s, kill: [plain, unset, slow, fast, agent]}
expect:
  - {service: plain, running: 1, within: 5s..6s, after: kill}
  - {service: unset, running: 1, within: 5s..6s, after: kill}
  - {service: slow, running: 1, within: 12s..14s, after: kill}
  - {service: fast, running: 1, within: 2s, after: kill}
  - {service: agent, running: 1, within: 12s..14s, after: kill}
