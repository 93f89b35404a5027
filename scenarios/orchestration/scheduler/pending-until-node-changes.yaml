# Rule:   A pending task is placed when a node gets the label or role that it needs, or becomes active.
# Source: SwarmKit manager/scheduler/scheduler.go, Run and noSuitableNode
checks: all
cluster: {managers: 1, workers: 2, nodes: {w1: {availability: pause}}}
services:
  label: {image: app, deploy: {placement: {constraints: [node.labels.disk == ssd]}}}
  active: {image: app, deploy: {placement: {constraints: [node.hostname == w1]}}}
  role: {image: app, deploy: {placement: {constraints: [node.hostname == w2, node.role == manager]}}}
timeline:
  - {at: 5s, label: m1, labels: {disk: ssd}}
  - {when: {service: label, running: 1}, activate: w1}
  - {when: {service: active, running: 1}, promote: w2}
expect:
  - {service: label, pending: 1, from: 1s, until: label}
  - {service: active, pending: 1, from: 1s, until: activate}
  - {service: role, pending: 1, from: 1s, until: promote}
  - {service: role, running: 1}
