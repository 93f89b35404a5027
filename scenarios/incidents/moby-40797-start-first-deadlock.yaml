# Question: can a service limited to one task per node be updated start-first (github:moby/moby#40797)?
# Expect:   no: the new task waits for a node without a task of the service, and the old task waits for the new one to run.
# Source:   SwarmKit manager/scheduler MaxReplicasFilter, manager/orchestrator/update.
duration: 300s
cluster: {managers: 1, workers: 2, nodes: {m1: {availability: drain}}}
services:
  web:
    image: "web:1"
    deploy: {replicas: 2, placement: {max_replicas_per_node: 1}, update_config: {order: start-first}}
    x-sim: {pull: 1s, start: 200ms}
timeline:
  - {at: steady + 5s, update: web, image: "web:2"}
expect:
  - {service: web, update: updating}
  - {service: web, pending: 1, error: max replicas per node limit exceed}
  - {service: web, running: 2, from: update}
  - {violates: convergence}
