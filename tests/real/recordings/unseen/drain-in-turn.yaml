duration: 70s
cluster: {managers: 1, workers: 2}
services:
  api: {image: "api:1", deploy: {replicas: 3}, x-sim: {start: 2s}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 4s, drain: w1}
  - {at: steady + 16s, activate: w1}
  - {at: steady + 24s, drain: w2}
