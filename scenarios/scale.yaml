# Question: which tasks are added and removed when a service is scaled up and down?
# Expect:   new slots go to the emptiest nodes. The newest tasks and those on the fullest nodes are removed first.
# Source:   SwarmKit manager/orchestrator/replicated/slot.go; recorded on a real cluster.
cluster:
  managers: 1
  workers: 3
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 4}
    x-sim: {pull: 1s, start: 200ms, stop: 500ms}
timeline:
  - {at: steady + 2s, scale: web, replicas: 12, name: up}
  - {at: up + 10s, scale: web, replicas: 2, name: down}
  - {at: down + 10s, scale: web, replicas: 0, name: none-left}
expect:
  - {service: web, running: 12, within: 5s, after: up}
  - {service: web, running: 2, within: 5s, after: down}
  - {service: web, running: 0, within: 5s, after: none-left}
  - {service: web, started: 12}
