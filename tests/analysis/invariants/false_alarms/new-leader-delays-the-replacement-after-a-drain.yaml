# A drain has no restart delay, but a leader that takes over meanwhile applies one.
cluster: {managers: 3, workers: 1}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, ports: ["18080:80"]}
  db: {image: "postgres:16"}
timeline:
  - {at: 10s, drain: w1}
  - {at: 12s, demote: m1}
checks: invariants
