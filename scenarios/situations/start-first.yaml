# Question: does a start-first update ever have fewer tasks than desired?
# Expect:   no. Each new task starts immediately, and the old task is shut down once the new one runs. The update takes
#           four rounds of startup and delay, plus one monitor period.
# Source:   SwarmKit manager/orchestrator/update/updater.go.
duration: 20s
cluster: {managers: 1, workers: 3}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 4, update_config: {parallelism: 1, delay: 1s, order: start-first, monitor: 2s}}
    x-sim: {pull: 0s, start: 0s, stop: 0s}
timeline:
  - {at: 200ms, create: web}
  - {at: 2s, update: web, image: "nginx:1.28"}
expect:
  - {service: web, running: 4..5, from: update}
  - {service: web, update: completed, within: 6.4s..7.4s, after: update}
  - {service: web, started: 8}
