duration: 110s
cluster: {managers: 1, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 2}}
  proxy: {image: "proxy:1", deploy: {placement: {constraints: [node.hostname == m1]}}}
timeline:
  - {at: steady + 5s, stop_engine: m1, for: 10s}
