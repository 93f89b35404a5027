# Rule:   An address that an update releases goes to a waiting task only at the first change in the swarm that comes
#         more than five minutes after the allocator's last retry.
# Source: SwarmKit manager/allocator/network.go, doNetworkAlloc and retryInterval
checks: all
pins: [handle]
cluster: {managers: 1}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses: the node, two services and two tasks
services:
  idle: {image: app, networks: [net], deploy: {replicas: 0}}
  www: {image: app, networks: [net]}
timeline:
  - {at: 5s, scale: www, replicas: 3}
  - {at: 10s, update: idle, deploy: {endpoint_mode: dnsrr}}
  - {at: 4m50s, label: m1, labels: {rack: a}, name: early}
  - {at: 5m20s, label: m1, labels: {rack: b}, name: late}
expect:
  - {service: www, tasks: 1, state: new, from: 6s, until: late}
  - {service: www, running: 3}
