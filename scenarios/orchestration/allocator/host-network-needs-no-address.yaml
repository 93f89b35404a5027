# Rule:   A service on a node-local network, such as `host`, needs no virtual IP there.
# Source: moby daemon/libnetwork/cnmallocator/networkallocator.go, allocateVIP
checks: all
cluster: {managers: 1}
networks: {outside: {external: true, name: host}}
services:
  www: {image: app, networks: [outside], deploy: {replicas: 2}}
expect:
  - {service: www, running: 2}
