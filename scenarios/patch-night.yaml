# Question: can the managers be drained and rebooted every month, although each reboot may cause an election?
# Expect:   yes, because the runbook retries its commands, and waits until each manager is reachable again.
# Source:   SwarmKit manager/controlapi, which gives each manager's reachability; Docker: administer a swarm.
cluster: {managers: 3, workers: 1}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 4}
duration: 90d
timeline:
  - at: 7d
    for_each: managers
    name: patch
    repeat: 30d
    do:
      - {drain: each, retry: 2m}
      - {wait: 30s, stop_engine: each, for: 2m}
      - {when: {node: each, reachability: reachable}, activate: each, retry: 2m}
expect:
  - {service: web, running: 1.., from: steady, nothing_happens: true}
  - {service: web, restored_within: 30s}
