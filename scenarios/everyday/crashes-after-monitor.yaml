# Question: is a release rolled back if it crashes 30 s after each start?
# Expect:   not with the default `monitor` of 5 s. With `monitor: 1m` it is.
# Source:   SwarmKit manager/orchestrator/update.
duration: 2m
cluster: {managers: 1, workers: 1}
services:
  hasty: {image: "shop/app:1", deploy: {update_config: {failure_action: rollback}}}
  careful: {image: "shop/app:1", deploy: {update_config: {failure_action: rollback, monitor: 1m}}}
timeline:
  - {at: 10s, update: hasty, image: "shop/app:2", x-sim: {run: 30s, exit: 1}}
  - {at: 10s, update: careful, image: "shop/app:2", x-sim: {run: 30s, exit: 1}}
expect:
  - {service: hasty, update: completed}
  - {service: careful, update: rollback_completed}
  - {violates: applications}
