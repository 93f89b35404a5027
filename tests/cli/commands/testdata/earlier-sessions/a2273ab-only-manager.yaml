# Question: what happens?
# Recorded by `swarmsim serve`, without the contents of secrets. Digest df6fd7c33f47.
name: served
cluster: {managers: 1, workers: 2, digests: true}
timeline:
  - {at: "130.001ms", api: "POST /services/create", via: m1, body: {Name: web, Labels: {}, TaskTemplate: {ContainerSpec: {Image: "nginx:1.27@sha256:9f10213dc5969acdbfe8d15515b54bf0b6b1b8b13a1b9b1eef403ebab6577145", Init: false, DNSConfig: {}}, Resources: {Limits: {}, Reservations: {}}, Placement: {Platforms: [{Architecture: amd64, OS: linux}, {Architecture: arm64, OS: linux}]}, ForceUpdate: 0}, Mode: {Replicated: {Replicas: 2}}, EndpointSpec: {Mode: vip}}, live: true}
  - {at: "10.16121s", crash: m1, for: 10s, live: true}
  - {at: "26.331212s", api: "POST /services/akfr75udkalgz8ips0invczda/update?version=2&registryAuthFrom=spec", via: m1, body: {Name: web, Labels: {}, TaskTemplate: {ContainerSpec: {Image: "nginx:1.28@sha256:d187888924bf5480604f2ca86b0d377a47531b1b73ea9a1974c7ae9f5a26550e", Init: false, DNSConfig: {}, Isolation: default}, Resources: {Limits: {}, Reservations: {}}, Placement: {Platforms: [{Architecture: amd64, OS: linux}, {Architecture: arm64, OS: linux}]}, ForceUpdate: 0, Runtime: container}, Mode: {Replicated: {Replicas: 2}}, EndpointSpec: {Mode: vip}}, live: true}
  - {at: "56.393304s", api: "POST /services/akfr75udkalgz8ips0invczda/update?version=31&rollback=previous", via: m1, body: {Name: web, Labels: {}, TaskTemplate: {ContainerSpec: {Image: "nginx:1.28@sha256:d187888924bf5480604f2ca86b0d377a47531b1b73ea9a1974c7ae9f5a26550e", Init: false, DNSConfig: {}, Isolation: default}, Resources: {Limits: {}, Reservations: {}}, Placement: {Platforms: [{Architecture: amd64, OS: linux}, {Architecture: arm64, OS: linux}]}, ForceUpdate: 0, Runtime: container}, Mode: {Replicated: {Replicas: 2}}, EndpointSpec: {Mode: vip}}, live: true}
  - {at: "76.455332s", api: "POST /nodes/5q8vj5sr3qcmy4tctbitxsclm/update?version=20", via: m1, body: {Labels: {}, Role: worker, Availability: drain}, live: true}
duration: "121.487332s"
seed: 1
