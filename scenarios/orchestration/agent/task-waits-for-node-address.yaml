# Rule:   A task waits 30 s for its node's address on an overlay network. It is rejected after that time, or as soon as
#         it is asked to stop.
# Source: Docker daemon/cluster/executor/container/controller.go, Prepare and adapter.go, waitNodeAttachments
checks: all
cluster: {managers: 1}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/30}]}}}    # one address, which the task takes
services:
  www: {image: app:1, networks: [net], deploy: {endpoint_mode: dnsrr}}
timeline:
  - {name: rejected, at: 29s, when: {service: www, state: rejected, tasks: 1}}
  - {at: rejected, when: {service: www, state: preparing, tasks: 1}, wait: 2s, remove: www}
expect:
  - {service: www, state: preparing, tasks: 1, from: 1s, until: 30s}
  - {event: TaskChanged, service: www, now: REJECTED, error: node is missing network attachments, until: 32s}
  - {event: TaskChanged, service: www, was: PREPARING, now: REJECTED, count: 1, from: remove, until: remove + 1s}
  - {service: www, started: 0}
