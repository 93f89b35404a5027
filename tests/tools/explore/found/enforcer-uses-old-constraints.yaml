# `explore` found `enforcer-uses-old-constraints` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 2, workers: 0}
services:
  extra5: {image: "extra5:1"}
timeline:
  - {at: 10s, update: extra5, image: "extra:8", deploy: {placement: {constraints: ["node.labels.extra5 != a"]}}}
  - {at: 30s, update: extra5, deploy: {placement: {constraints: ["node.labels.extra5 != b"]}}}
  - {at: 40s, label: m2, labels: {extra5: a}}
seed: 19
checks: invariants
