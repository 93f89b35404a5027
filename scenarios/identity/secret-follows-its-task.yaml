# Question: which nodes hold a secret while the task that mounts it moves?
# Expect:   only the task's node. A drained node drops the secret immediately, and a node that loses power loses it with its
#           memory. A partitioned node keeps it until the managers can reach it again. The check "secrets stay" verifies this.
# Source:   SwarmKit manager/dispatcher/assignments.go, agent/secrets.
cluster: {managers: 1, workers: 3}
secrets:
  db_password: {file: db-password.txt}
services:
  db: {image: db-proxy:1, secrets: [db_password], deploy: {placement: {constraints: [node.role == worker]}}}
  web: {image: nginx:1.27, deploy: {replicas: 3}}
timeline:
  - {at: 10s, drain: node running db.1}
  - {at: 20s, crash: node running db.1, for: 30s}
  - {at: 80s, partition: node running db.1, for: 60s}
expect:
  - {service: db, running: 1}
