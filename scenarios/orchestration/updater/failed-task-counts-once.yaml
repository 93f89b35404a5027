# Rule:   A slot whose new task fails counts as one failure, however often its replacements fail too.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy: {replicas: 2, update_config: {max_failure_ratio: 0.5, parallelism: 0, monitor: 7m}}
    x-sim: {pull: 0s, start: 1s, stop: 1s}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 8s, kill: www.1, name: first}
  - {at: first + 1s, when: {service: www, running: 2}, wait: 2s, kill: www.1}
expect:
  - {service: www, started: 6}
  - {service: www, update: completed}
