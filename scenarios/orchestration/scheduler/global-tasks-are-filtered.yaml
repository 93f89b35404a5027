# Rule:   A global service's task waits for its own node to have the resources and host ports that it needs.
# Source: SwarmKit manager/scheduler/scheduler.go, taskFitNode
checks: all
cluster: {managers: 1, workers: 1, defaults: {cpus: 2}}
services:
  big: {image: app, deploy: {resources: {reservations: {cpus: "2"}}, placement: {constraints: [node.hostname == w1]}}}
  www:
    image: app
    ports: [{target: 80, published: 8080, mode: host}]
    deploy: {placement: {constraints: [node.hostname == m1]}}
  agent:
    image: agent
    ports: [{target: 80, published: 8080, mode: host}]
    deploy: {mode: global, resources: {reservations: {cpus: "1"}}}
timeline:
  - {at: 5s, create: agent}
  - {at: 10s, remove: big, name: room}
  - {at: 20s, remove: www, name: port}
expect:
  - {service: agent, pending: 1, error: insufficient resources, from: 6s, until: room}
  - {service: agent, pending: 1, error: host-mode port already in use, from: 6s, until: port}
  - {event: TaskNotPlaced, name: agent.w1, explanation: insufficient resources on 1 node}
  - {event: TaskNotPlaced, name: agent.m1, explanation: host-mode port already in use on 1 node}
  - {service: agent, running: 1, per: node}
