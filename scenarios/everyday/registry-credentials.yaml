# Question: can a task move after the credentials that it was deployed with have expired?
# Expect:   no: a node without the image rejects it, until the service is updated with new credentials.
# Source:   docker service update --with-registry-auth; moby#36045.
cluster: {managers: 1, workers: 1, private_images: [registry.example.com]}
services:
  web:
    image: registry.example.com/shop/web:1
timeline:
  - {at: 0s, create: web, with_registry_auth: true}
  - {at: 10s, registry: nodes, is: unauthorized}
  - {at: 20s, drain: node running web.1}
  - {at: 50s, update: web, force: true, with_registry_auth: true}
expect:
  - {service: web, running: 0, from: drain + 5s, until: update}
  - {service: web, running: 1, within: 15s, after: update}
