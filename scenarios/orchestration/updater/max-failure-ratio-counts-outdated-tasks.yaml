# Rule:   `max_failure_ratio` is a share of the tasks that the update has to replace, not of all replicas.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
cluster: {managers: 1, workers: 1}
services:
  www:
    image: app:1
    deploy:
      replicas: 4
      update_config: {max_failure_ratio: 0.4, delay: 2s}
      placement: {max_replicas_per_node: 2}
timeline:
  - {at: steady, fail_tasks: w1, for: 15s}
  - {at: steady + 1s, update: www, deploy: {placement: {constraints: [node.role == worker], max_replicas_per_node: 4}}}
expect:
  - {service: www, update: paused}
  - {service: www, running: 1, nodes: m1}
  - {convergence: waived}
