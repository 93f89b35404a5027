cluster: {managers: 1}
services:
  web: {image: "web:1", deploy: {replicas: 0, update_config: {delay: 20s}}}
timeline:
  - {at: 1s, drain: m1}
  - {at: 5s, scale: web, replicas: 3}
  - {at: 10s, update: web, deploy: {placement: {preferences: [{spread: node.labels.zone}]}}}
  - {at: 10020ms, activate: m1}
checks: invariants
