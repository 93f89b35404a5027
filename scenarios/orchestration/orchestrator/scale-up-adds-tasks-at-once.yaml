# Rule:   Scaling up starts only the missing replicas, without a restart delay.
# Source: SwarmKit manager/orchestrator/replicated/services.go, reconcile and addTasks
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 2, restart_policy: {delay: 30s}}}
timeline:
  - {at: steady + 1s, scale: www, replicas: 5}
expect:
  - {service: www, running: 5, within: 8s, after: scale}
  - {service: www, started: 5}
