# Rule:   A replacement is made from the service's current spec, and not from that of the old task.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart
checks: all
cluster: {managers: 1, workers: 1, defaults: {labels: {disk: ssd}}}
services:
  www: {image: app:1, deploy: {placement: {constraints: [node.role == worker]}}}
timeline:
  - {at: steady + 1s, update: www, deploy: {placement: {constraints: [node.role == worker, node.labels.disk == ssd]}}}
  - {at: steady + 3s, pause: w1}
  - {at: steady + 4s, label: w1, labels: {disk: null}}
  - {at: steady + 6s, kill: www.1}
  - {at: kill + 2s, join: w2}
  - {at: kill + 10s, label: w2, labels: {disk: hdd}, name: wrong-disk}
  - {at: kill + 20s, label: w2, labels: {disk: ssd}, name: right-disk}
expect:
  - {service: www, running: 0, from: kill + 1s, until: right-disk}
  - {service: www, running: 1, nodes: w2}
