# Rule:   An update replaces `parallelism` tasks at a time, no more and no fewer.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 5, update_config: {parallelism: 2}}, x-sim: {start: 4s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
expect:
  - {service: www, running: 3.., from: steady}
  - {service: www, running: 3, at: update + 4s}
  - {service: www, started: 10}
  - {service: www, update: completed}
