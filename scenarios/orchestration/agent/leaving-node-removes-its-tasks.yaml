# Rule:   A node that leaves the swarm stops its containers and forgets its secrets, and is then marked DOWN.
# Source: SwarmKit agent/agent.go, Leave and Docker daemon/cluster/swarm.go, Leave
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, secrets: [key], deploy: {mode: global}}
secrets:
  key: {external: true}
timeline:
  - {at: steady + 1s, leave: w1}
expect:
  - {service: www, running: 0, nodes: w1, within: 5s, after: leave}
  - {event: SecretsHeld, node: w1, from: steady, count: 1}
  - {node: w1, state: down}
