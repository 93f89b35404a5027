# Question: does explore find planted bugs from a file that knows of none of them?
cluster: {managers: 3, workers: 2}
networks: {net: {}}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
  agent: {image: "agent:1", networks: [net], deploy: {mode: global}}
budget: {for: 2d}
