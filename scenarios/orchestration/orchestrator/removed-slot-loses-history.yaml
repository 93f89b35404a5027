# Rule:   The history of a slot that was scaled away is deleted at the service's next change.
# Source: SwarmKit manager/orchestrator/replicated/services.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {replicas: 4}}
timeline:
  - {at: steady + 1s, kill: [web.2, web.3, web.4]}
  - {at: kill + 70s, scale: web, replicas: 3, name: three}
  - {at: three + 5s, scale: web, replicas: 2, name: two}
  - {at: two + 5s, update: web, deploy: {labels: {tier: front}}}
  - {at: update + 5s, scale: web, replicas: 0, name: zero}
  - {at: zero + 5s, scale: web, replicas: 1, name: again}
expect:
  - {service: web, state: failed, tasks: 2, at: two + 4s}
  - {service: web, state: failed, tasks: 1, at: update + 4s}
  - {service: web, state: failed, tasks: 0}
