# Rule:   A node that registers again is not sent the secrets of tasks that have ended.
# Source: SwarmKit manager/dispatcher/assignments.go, addOrUpdateTask
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  job: {image: app:1, secrets: [old], deploy: {mode: replicated-job}, x-sim: {run: 2s}}
  www: {image: app:1, secrets: [live]}
secrets:
  old: {external: true}
  live: {external: true}
timeline:
  - {at: 15s, crash: w1, for: 2s}
  - {at: 16s, when: {event: SecretsHeld, node: w1, secrets: [live]}, label: w1, labels: {secrets: live}}
expect:
  - {service: job, state: complete, tasks: 1, nothing_happens: true}
  - {node: w1, labels: {secrets: live}, at: 60s}
