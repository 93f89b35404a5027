# Rule:   A new leader dates earlier restarts by when they happened, so that they leave the `window` on time.
# Source: SwarmKit manager/orchestrator/restart/restart.go, RecordRestartHistory
checks: all
pins: [refusal, delay_of]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  short: {image: app:1, deploy: {restart_policy: {max_attempts: 1, window: 80s}}}
  long: {image: app:1, deploy: {restart_policy: {max_attempts: 1, window: 5m}}}
timeline:
  - {at: steady + 1s, kill: [short, long], name: first}
  - {at: first + 70s, crash: m1, for: 2s}
  - {at: crash + 40s, kill: [short, long], name: second}
expect:
  - {service: short, running: 1}
  - {service: long, running: 0}
