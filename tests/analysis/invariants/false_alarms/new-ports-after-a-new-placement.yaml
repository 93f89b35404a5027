cluster: {managers: 1, workers: 0}
services:
  probe: {image: "probe:1"}
  extra1: {image: "extra1:1", deploy: {mode: global}}
timeline:
  - {at: 60s, update: extra1, deploy: {placement: {preferences: [{spread: node.labels.zone}]}}}
  - {at: 100s, update: extra1, ports: ["18000:80", "81"]}
  - {at: 600s, create: probe}
seed: 10848
checks: invariants
