# Rule:   A new leader reserves no address for a task that has ended.
# Source: SwarmKit manager/allocator/network.go, allocateTasks
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses: a node and four tasks
services:
  job:
    image: job
    networks: [net]
    deploy: {mode: replicated-job, replicas: 2, endpoint_mode: dnsrr}
    x-sim: {run: 1s}
  www: {image: app, networks: [net], deploy: {endpoint_mode: dnsrr}}
timeline:
  - {at: 15s, stop_engine: m1, for: 1s}
  - {at: 45s, scale: www, replicas: 4}
expect:
  - {service: www, running: 4}
