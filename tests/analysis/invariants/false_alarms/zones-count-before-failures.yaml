cluster: {managers: 1, workers: 1}
services:
  extra1: {image: "extra1:1", deploy: {placement: {preferences: [{spread: node.labels.zone}]}}}
timeline:
  - {at: 60s, label: leader, labels: {zone: a}}
  - {at: 70s, update: extra1, image: "extra:4", x-sim: {fail: pull}}
seed: 3616
checks: invariants
