# Rule:   An update that is interrupted by scaling still replaces each old task once, and added tasks have the new spec.
# Source: SwarmKit manager/orchestrator/replicated/services.go, reconcile
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3, update_config: {delay: 15s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 8s, scale: www, replicas: 4}
expect:
  - {service: www, started: 7}
  - {service: www, running: 4}
  - {service: www, update: completed}
