# The update completes just before a failed task is restarted. The next updater finds two tasks in the slot, stops
# the old one, and starts the other without its restart delay.
checks: invariants
cluster: {managers: 2, workers: 0, network: {latency: 100ms}}
services:
  a:
    image: "a:1"
    healthcheck: {test: "true", interval: 2s}
    deploy: {update_config: {order: start-first, monitor: 6200ms, parallelism: 0, failure_action: continue}}
timeline:
  - {at: 10s, update: a, image: "a:2", x-sim: {run: 200ms, exit: 1}}
  - {at: 30s, rollback: a}
duration: 2m
