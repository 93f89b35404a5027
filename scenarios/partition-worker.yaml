# Question: what does a swarm do about a worker that is alive but unreachable?
# Expect:   it is treated as crashed, but its containers keep running. There are too many until it reconnects and stops them.
# Source:   SwarmKit manager/dispatcher (heartbeats), agent/agent.go (no managers, no changes).
cluster:
  managers: 3
  workers: 3
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 12}
    x-sim: {pull: 1s, start: 200ms}
timeline:
  - {at: steady + 5s, partition: one of workers, for: 60s}
expect:
  - {node: partition.target, state: down, within: 8s..17s, after: partition}
  - {node: partition.target, running: 2, from: partition, until: partition.end}      # its containers are unaffected
  - {service: web, restored_within: 25s}
  - {service: web, running: 14, within: 25s, after: partition}                       # two too many
  - {service: web, running: 12, within: 20s, after: partition.end}
  - {node: partition.target, state: ready, within: 15s, after: partition.end}
  - {leader_changes: 0}
