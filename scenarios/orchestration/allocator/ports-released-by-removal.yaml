# Rule:   The ports of a removed service can be published again.
# Source: SwarmKit manager/allocator/network.go, doNetworkAlloc and deallocateService
checks: all
cluster: {managers: 1, workers: 0}
services:
  old: {image: app, ports: ["8080:80", "53:53/udp", {target: 81}]}
  new: {image: app, ports: ["8080:80", "53:53/udp", "30000:81"]}
timeline:
  - {at: 5s, remove: old}
  - {at: 7s, create: new}
expect:
  - {service: new, running: 1}
