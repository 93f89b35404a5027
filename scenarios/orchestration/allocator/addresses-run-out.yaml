# Rule:   A service, each of its tasks and each of their nodes take one address of a network, and a task without one
#         stays NEW.
# Source: moby daemon/libnetwork/cnmallocator/networkallocator.go, allocateVIP and allocateNetworkIPs
checks: all
cluster: {managers: 1, workers: 0}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses besides the gateway
services:
  www: {image: www, networks: [net]}
timeline:
  - {at: 5s, scale: www, replicas: 4}
expect:
  - {service: www, running: 3}
  - {service: www, tasks: 1, state: new}
  - {event: TaskNotAllocated, service: www, from: scale}    # Docker shows this only in the leader's log
  - {convergence: waived}
