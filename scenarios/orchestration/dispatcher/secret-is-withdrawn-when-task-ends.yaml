# Rule:   A secret is withdrawn from a node when its last task there ends in any way, even if the task stays in the
#         history.
# Source: SwarmKit manager/dispatcher/assignments.go, addOrUpdateTask and releaseTaskDependencies
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  job: {image: app:1, secrets: [key], deploy: {mode: replicated-job}, x-sim: {run: 5s}}
  broken: {image: app:1, secrets: [key], deploy: &once {restart_policy: {condition: none}}, x-sim: {run: 1s, exit: 1}}
  rejected: {image: app:2, secrets: [key], deploy: *once, x-sim: {fail: pull}}
  stopped: {image: app:1, secrets: [key], deploy: {mode: global, placement: {constraints: [node.labels.use != none]}}}
  removed: {image: app:1, secrets: [key]}
secrets:
  key: {external: true}
timeline:
  - {at: 1s, when: {event: SecretsHeld, node: w1, secrets: []}, label: w1, labels: {secrets: none}}
  - {at: 6s, label: w1, labels: {use: none}}
  - {at: 6s, remove: removed}
expect:
  - {service: job, state: complete, tasks: 1}
  - {service: broken, state: failed, tasks: 1}
  - {service: rejected, state: rejected, tasks: 1}
  - {service: broken, running: 0}
  - {service: rejected, running: 0}
  - {service: stopped, running: 0}
  - {node: w1, labels: {secrets: none}, at: 20s}
