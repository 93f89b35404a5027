# Rule:   A network gets the VXLAN ID that it asks for, so a second network that asks for the same one is not allocated.
# Source: moby daemon/libnetwork/drivers/overlay/ovmanager/ovmanager.go, NetworkAllocate
checks: all
cluster: {managers: 1}
networks:
  a: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: "5000"}}
  b: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: "5000"}}
services:
  old: {image: app, networks: [a]}
  new: {image: app, networks: [b]}
timeline:
  - {at: 1s, remove_network: b}
  - {at: 5s, create_network: b}
  - {at: 10s, create: new}
expect:
  - {service: old, running: 1}
  - {service: new, tasks: 1, state: new, from: 11s, until: 40s}
  - {convergence: waived, services: [new]}
