duration: 100s
cluster: {managers: 3, workers: 1}
services:
  api: {image: "api:1", deploy: {replicas: 4}}
  proxy: {image: "proxy:1", deploy: {placement: {constraints: [node.hostname == m1]}}}
timeline:
  - {at: steady + 8s, crash: m1, for: 22s}
