# Rule:   With the condition `on-failure`, a task is also replaced if its node is drained, goes down or evicts it.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 3}
services:
  www:
    image: app:1
    deploy:
      replicas: 3
      restart_policy: {condition: on-failure}
      placement: {constraints: [node.labels.broken != yes]}
    x-sim: {starts_on: [w1, w2, w3]}
timeline:
  - {at: steady + 1s, drain: w1}
  - {at: steady + 1s, crash: w2}
  - {at: steady + 1s, label: w3, labels: {broken: "yes"}}
expect:
  - {service: www, running: 3, nodes: m1}
