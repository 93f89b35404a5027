# Rule:   An update replaces `parallelism` tasks at a time, no more and no fewer.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {replicas: 5, update_config: {parallelism: 2}}, x-sim: {start: 4s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: web, image: app:2}
expect:
  - {service: web, running: 3.., from: steady}
  - {service: web, running: 3, at: update + 4s}
  - {service: web, started: 10}
  - {service: web, update: completed}
