# Rule:   A network is refused if its name, driver or addresses are invalid, or if it claims to be predefined.
# Source: SwarmKit manager/controlapi/network.go, validateNetworkSpec; Docker pkg/plugins/plugins.go, loadWithRetry
checks: all
cluster: {managers: 1}
x-net: &net {Name: net, Driver: overlay, Scope: swarm}
x-create: &create {at: 1s, api: POST /networks/create}
timeline:
  - {<<: *create, body: {<<: *net, Name: net.1}, refused: valid as a DNS name component}
  - {<<: *create, body: {<<: *net, Ingress: true, Attachable: true}, refused: ingress network cannot be attachable}
  - {<<: *create, body: {<<: *net, Labels: {com.docker.swarm.predefined: "true"}}, refused: cannot be applied by users}
  - {<<: *create, body: {<<: *net, Driver: weave}, refused: plugin "weave" not found}
  - {<<: *create, body: {<<: *net, IPAM: {Driver: dhcp}}, refused: error during lookup of plugin dhcp}
  - {<<: *create, at: 20s, body: {<<: *net, IPAM: {Config: [{Subnet: 10.9.0.0/24, Gateway: 10.9.0.1}]}}}
