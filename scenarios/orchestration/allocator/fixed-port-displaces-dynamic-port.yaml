# Rule:   An update that asks for the number of its service's own dynamic port takes effect only at the allocator's next
#         retry, which gives the dynamic port a new number. Until then, the service's new tasks stay NEW.
# Source: SwarmKit manager/allocator/portallocator.go, serviceAllocatePorts and network.go, procUnallocatedServices
checks: all
cluster: {managers: 1}
services:
  www: {image: app, ports: [{target: 80}], deploy: {replicas: 0}}
  probe: {image: app, deploy: {replicas: 0}}
  other: {image: app, deploy: {replicas: 0}}
timeline:
  - {at: 2s, update: www, ports: [{target: 80}, "8080:81"]}    # the dynamic port is now 30001
  - {at: 4s, update: www, ports: [{target: 80}, "30001:81"]}
  - {at: 5s, scale: www, replicas: 1}
  - {at: 6s, update: probe, ports: ["8080:80"], refused: in use by service 'www'}
  - {at: 8s, remove: other}    # causes a retry
  - {at: 10s, update: probe, ports: ["30002:80"], refused: in use by service 'www'}
  - {at: 12s, update: probe, ports: ["8080:80"]}
expect:
  - {service: www, tasks: 1, state: new, from: 6s, until: remove}
  - {service: www, running: 1}
