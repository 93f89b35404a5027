# Question: a firewall on one host blocks port 7946. What are the symptoms?
# Expect:   every node is READY and all services run. But after half a minute, the host's published ports stop working,
#           because only gossip tells it where tasks run. They work again once port 7946 is open.
# Source:   moby daemon/libnetwork/networkdb, SwarmKit manager/dispatcher.
cluster: {managers: 1, workers: 3}
x-elsewhere: &elsewhere {replicas: 2, placement: {constraints: [node.hostname != w1]}}
services:
  web: {image: nginx:1.27, ports: ["8080:80"], deploy: *elsewhere}
  shop: {image: shop:2, ports: ["8081:80"], deploy: *elsewhere}
timeline:
  - {at: 10s, partition: w1, port: 7946, for: 2m, name: firewall}
  - {at: firewall + 50s, request: web, rate: 1/s, to: w1, for: 60s}
  - {at: firewall + 50s, request: shop, rate: 1/s, to: w2, for: 60s}
  - {at: firewall.end + 60s, request: shop, rate: 1/s, to: w1, for: 60s}
expect:
  - {node: nodes, state: ready, from: 0s}
  - {service: web, lost: 60}
  - {service: shop, lost: 0}
