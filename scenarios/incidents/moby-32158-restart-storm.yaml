# Question: how much work is caused by a service that cannot run (github:moby/moby#32158)?
# Expect:   each slot makes one attempt per restart delay plus startup time, and old tasks are removed.
# Source:   SwarmKit manager/orchestrator/restart, taskreaper.
duration: 60s
cluster: {managers: 1, workers: 3}
services:
  broken:
    image: broken:1
    deploy: {replicas: 3}
    x-sim: {pull: 1s, start: 200ms, run: 100ms, exit: 1}
expect:
  - {service: broken, started: 25..35}
  - {service: broken, tasks: 10..15, state: failed}
  - {service: broken, running: 0..}
