# Question: in which steps is an update rolled back when its containers exit after half a second?
# Expect:   the steps and times of the recordings `update_failure_rollback`, if the rollback visits slots in their order.
# Source:   recorded on a real SwarmKit cluster (1 manager, 3 workers).
duration: 36.41s
cluster:
  managers: 1
  workers: 3
services:
  web:
    image: nginx:1.27
    deploy:
      replicas: 6
      update_config: {parallelism: 2, monitor: 3s, failure_action: rollback, max_failure_ratio: 0.2}
    x-sim: {pull: 0s, start: 0s, stop: 0s, on_stop: complete}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 6, state: running}, wait: 1s..1.02s, update: web, image: "nginx:1.28", x-sim: {run: 500ms, exit: 1}}
