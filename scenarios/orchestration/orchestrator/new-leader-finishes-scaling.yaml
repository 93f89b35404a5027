# Rule:   A new leader carries out a change of replicas that the old one had only stored.
# Source: SwarmKit manager/orchestrator/replicated/services.go, initServices
checks: all
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  www: {image: app:1, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 2s, scale: www, replicas: 3}
  - {at: steady + 1s, when: {event: ServiceChanged}, crash: leader}
expect:
  - {service: www, running: 3}
