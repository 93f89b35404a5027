# Rule:   The history of a slot that was scaled away is deleted at the service's next change.
# Source: SwarmKit manager/orchestrator/replicated/services.go, reconcile and deleteTasksMap
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 4}}
timeline:
  - {at: steady + 1s, kill: [www.2, www.3, www.4]}
  - {at: kill + 70s, scale: www, replicas: 3, name: three}
  - {at: three + 5s, scale: www, replicas: 2, name: two}
  - {at: two + 5s, update: www, deploy: {labels: {tier: front}}}
  - {at: update + 5s, scale: www, replicas: 0, name: zero}
  - {at: zero + 5s, scale: www, replicas: 1, name: again}
expect:
  - {service: www, state: failed, tasks: 2, at: two + 4s}
  - {service: www, state: failed, tasks: 1, at: update + 4s}
  - {service: www, state: failed, tasks: 0, at: again + 7m}
