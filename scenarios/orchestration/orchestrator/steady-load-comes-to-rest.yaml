# Rule:   Under a constant load, a service comes to rest and keeps serving, also after the operator has scaled it.
# Source: SwarmKit manager/orchestrator/replicated/services.go, reconcile
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, ports: ["8080:80"], deploy: {replicas: 2}}
timeline:
  - {at: steady + 1s, request: www, rate: 160/s, for: 5m}
  - {at: request + 4m, scale: www, replicas: 9}
expect:
  - {service: www, serving: 1.., from: request}
  - {service: www, running: 2.., nothing_happens: true}
