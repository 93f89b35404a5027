# The updater lists the empty slots. Node events fill them first, and the updater still adds its own tasks.
cluster: {managers: 1, workers: 2}
services:
  agent:
    image: "agent:1"
    deploy: {mode: global, restart_policy: {condition: on-failure}, update_config: {delay: 30s}}
timeline:
  - {at: 10s, exit: agent}
  - {at: 20s, update: agent, image: "agent:2"}
  - {at: 40s, label: [m1, w1, w2], labels: {zone: a}}
duration: 5m
checks: invariants
