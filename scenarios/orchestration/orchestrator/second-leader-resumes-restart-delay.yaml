# Rule:   Two changes of leader within one restart delay neither shorten nor extend it.
# Source: SwarmKit manager/orchestrator/taskinit/init.go, CheckTasks
checks: all
pins: [delay_of]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, deploy: {restart_policy: {delay: 120s}}}
timeline:
  - {at: steady + 1s, kill: www}
  - {at: kill + 10s, crash: m1, for: 2s, name: first}
  - {at: kill + 50s, crash: m1, for: 2s, name: second}
expect:
  - {service: www, running: 1, within: 119s..130s, after: kill}
