# Rule:   A task stays PREPARING while its node has no address on the task's network. The node gets a released address
#         only when it or one of its tasks changes.
# Source: SwarmKit manager/allocator/network.go, doTaskAlloc and reallocateNode
checks: all
pins: [handle]
cluster: {managers: 1, workers: 2}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses: three for `old`, and two tasks
services:
  old: {image: app, networks: [net], deploy: {placement: {constraints: [node.id == m1]}}}
  www:
    image: app
    networks: [net]
    deploy: {mode: global, endpoint_mode: dnsrr, placement: {constraints: [node.role == worker]}}
  starts: {image: app, deploy: {placement: {constraints: [node.id == w1]}}}
  ends: {image: job, deploy: {mode: replicated-job, placement: {constraints: [node.id == w2]}}, x-sim: {run: 25s}}
timeline:
  - {at: 1s, remove_network: ingress}    # so that the workers have no address at all
  - {at: 5s, create: www, name: full}
  - {at: 10s, remove: old}
  - {at: 18s, create: starts, name: start}
  - {when: {service: ends, completed: 1}, name: done}
expect:
  - {event: NodeNotAllocated, node: w1, until: remove}
  - {service: www, tasks: 2, state: preparing, from: 8s, until: start}
  - {service: www, running: 1, nodes: w1, within: 5s, after: start}
  - {service: www, running: 0, nodes: w2, until: done}
  - {service: www, running: 1, nodes: w2, within: 5s, after: done}
