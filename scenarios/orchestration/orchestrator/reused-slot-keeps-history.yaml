# Rule:   A slot that is scaled away and filled again by the service's next change keeps its history.
# Source: SwarmKit manager/orchestrator/replicated/services.go, addTasks
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, kill: www.1}
  - {at: kill + 1s, when: {service: www, running: 1}, wait: 2s, scale: www, replicas: 0, name: stop}
  - {at: stop + 5s, scale: www, replicas: 1, name: resume}
expect:
  - {service: www, state: failed, tasks: 1, from: stop}
  - {service: www, running: 1}
