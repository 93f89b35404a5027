duration: 130s
cluster: {managers: 1, workers: 2}
services:
  api: {image: "api:1", deploy: {replicas: 3}}
  proxy: {image: "proxy:1", deploy: {placement: {constraints: [node.hostname == m1]}}}
timeline:
  - {at: steady + 12s, crash: m1, for: 18s}
