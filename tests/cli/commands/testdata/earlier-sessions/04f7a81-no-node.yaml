# Question: what happens?
# Recorded by `swarmsim serve`, without the contents of secrets. Digest 166e345fa94c.
name: served
cluster: {managers: 1, workers: 2, digests: true}
timeline:
  - {at: 2us, api: "POST /services/create", via: m1, body: {Name: db, Labels: {}, TaskTemplate: {ContainerSpec: {Image: "postgres:16@sha256:fb118368948f9e4db9a490ef1f42900017829ad238dc943c2edab459e6538f98", Init: false, DNSConfig: {}}, Resources: {Limits: {}, Reservations: {}}, Placement: {Constraints: ["node.hostname==w1"], Platforms: [{Architecture: amd64, OS: linux}, {Architecture: arm64, OS: linux}]}, ForceUpdate: 0}, Mode: {Replicated: {}}, EndpointSpec: {Mode: vip}}, live: true}
  - {at: "10.03221s", stop_engine: m1, for: 5s, live: true}
  - {at: "15.132212s", api: "POST /services/akfr75udkalgz8ips0invczda/update?version=2", via: m1, body: {Name: db, Labels: {}, TaskTemplate: {ContainerSpec: {Image: "postgres:16@sha256:fb118368948f9e4db9a490ef1f42900017829ad238dc943c2edab459e6538f98", Init: false, DNSConfig: {}, Isolation: default}, Resources: {Limits: {}, Reservations: {}}, Placement: {Constraints: ["node.hostname==w1"], Platforms: [{Architecture: amd64, OS: linux}, {Architecture: arm64, OS: linux}]}, ForceUpdate: 0, Runtime: container}, Mode: {Replicated: {Replicas: 2}}, EndpointSpec: {Mode: vip}}, live: true}
  - {at: "15.165838s", crash: w1, live: true}
duration: "10m15.165839s"
seed: 1
