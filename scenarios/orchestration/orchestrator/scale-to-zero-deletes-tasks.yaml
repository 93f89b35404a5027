# Rule:   Scaling to zero stops and deletes every task, and the service can be scaled up again.
# Source: SwarmKit manager/orchestrator/replicated/services.go, reconcile
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 2}}
timeline:
  - {at: steady + 1s, scale: www, replicas: 0, name: stop}
  - {at: stop + 10s, scale: www, replicas: 1, name: resume}
expect:
  - {service: www, running: 0, within: 5s, after: stop}
  - {service: www, state: shutdown, tasks: 0, at: stop + 8s}
  - {service: www, running: 1}
