# Rule:   A secret is withdrawn from a node when its last task there ends, even if the task stays in the history.
# Source: SwarmKit manager/dispatcher/assignments.go, addOrUpdateTask and releaseTaskDependencies
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  job: {image: app:1, secrets: [key], deploy: {mode: replicated-job}, x-sim: {run: 5s}}
secrets:
  key: {external: true}
timeline:
  - {at: 1s, when: {event: SecretsHeld, node: w1, secrets: []}, label: w1, labels: {secrets: none}}
expect:
  - {service: job, state: complete, tasks: 1}
  - {node: w1, labels: {secrets: none}, at: 20s}
