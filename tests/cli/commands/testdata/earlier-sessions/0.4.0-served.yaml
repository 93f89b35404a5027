# Question: what happens?
# Recorded by `swarmsim serve`, without the contents of secrets.
# Saved by swarmsim 0.4.0: session. Result PASS. Digest 8a32b1918329.
name: served
cluster: {managers: 3, workers: 3, digests: true}
timeline:
  - {at: "130.001ms", api: "POST /services/create", via: m1, body: {Name: web, Labels: {}, TaskTemplate: {ContainerSpec: {Image: "nginx:1.27@sha256:9f10213dc5969acdbfe8d15515b54bf0b6b1b8b13a1b9b1eef403ebab6577145", Init: false, DNSConfig: {}}, Resources: {Limits: {}, Reservations: {}}, Placement: {Platforms: [{Architecture: amd64, OS: linux}, {Architecture: arm64, OS: linux}]}, ForceUpdate: 0}, Mode: {Replicated: {Replicas: 3}}, EndpointSpec: {Mode: vip}}, live: true}
  - {at: "10.164777s", crash: w1, for: 20s, live: true}
  - {at: "70.204779s", api: "POST /services/akfr75udkalgz8ips0invczda/update?version=2&registryAuthFrom=spec", via: m1, body: {Name: web, Labels: {}, TaskTemplate: {ContainerSpec: {Image: "nginx:1.28@sha256:d187888924bf5480604f2ca86b0d377a47531b1b73ea9a1974c7ae9f5a26550e", Init: false, DNSConfig: {}, Isolation: default}, Resources: {Limits: {}, Reservations: {}}, Placement: {Platforms: [{Architecture: amd64, OS: linux}, {Architecture: arm64, OS: linux}]}, ForceUpdate: 0, Runtime: container}, Mode: {Replicated: {Replicas: 3}}, EndpointSpec: {Mode: vip}}, names: {akfr75udkalgz8ips0invczda: "service web"}, live: true}
duration: "110.24063s"
seed: 1
