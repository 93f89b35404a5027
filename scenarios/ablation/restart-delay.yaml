# Question: what is the restart delay for?
# Expect:   a service that cannot run is started again and again without a pause, about once every 1.5 s in each slot;
#           with the delay it is every 6.5 s, and less than a quarter as much work for everybody.
# Source:   SwarmKit manager/orchestrator/restart; delay of 5 s in api/defaults/service.go.
without: [restart-delay]
duration: 30s
cluster: {managers: 1, workers: 2}
services:
  broken:
    image: broken:1
    deploy: {replicas: 2}
    x-sim: {pull: 1s, start: 200ms, run: 1s, exit: 1}
expect:
  - {service: broken, started: 25..}
  - {service: broken, running: 0..}
