# Rule:   A node passes on each new endpoint that it hears of, so that the news gets around a broken link.
# Source: Docker daemon/libnetwork/networkdb/delegate.go, handleTableMessage
checks: all
cluster: {managers: 1, workers: 2}
services:
  www:
    image: app:1
    ports: ["8080:80"]
    deploy: {placement: {constraints: [node.hostname == w1]}}
    x-sim: {pull: 2s, start: 1s}
timeline:
  - {at: 1s, partition: w1, peers: w2, for: 8s}
  - {at: 1s, when: {event: EndpointLearned, node: w2}, label: w2, labels: {route: known}}
expect:
  - {node: w2, labels: {route: known}, within: 4s, after: partition}
