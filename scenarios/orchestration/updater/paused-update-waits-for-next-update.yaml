# Rule:   A paused update stays paused when the cause of its failure is gone, and the next update of the service resumes
#         it, even if that changes nothing.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and manager/controlapi/service.go, UpdateService
checks: all
pins: [delay_after]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, deploy: {replicas: 3, update_config: {delay: 2s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
  api: {image: app:1, deploy: {replicas: 3, update_config: {delay: 2s}}, x-sim: {start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, fail_tasks: w1, for: 6s}
  - {at: steady + 2s, update: www, image: app:2, name: first}
  - {at: first, update: api, image: app:2}
  - {at: first + 100s, update: www, deploy: {labels: {try: again}}, name: second}
  - {at: second, update: api, image: app:2}
expect:
  - {service: www, update: paused, from: first + 6s, until: second}
  - {service: www, started: ..1, from: first, until: second}
  - {service: www, started: 6}
  - {service: www, update: completed}
  - {service: api, update: paused, from: first + 6s, until: second}
  - {service: api, started: 6}
  - {service: api, update: completed}
