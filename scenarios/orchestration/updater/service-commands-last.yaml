# Rule:   An operator's update, rollback and scale stay in effect while nothing else happens.
# Source: SwarmKit manager/orchestrator/replicated/services.go, reconcile
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1}
  api: {image: app:1}
  db: {image: app:1, deploy: {replicas: 3}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, name: first}
  - {at: first, update: api, image: app:2}
  - {at: first, scale: db, replicas: 1}
  - {at: first + 20s, rollback: api}
duration: 20m
expect:
  - {service: www, image: app:2}
  - {service: api, image: app:1}
  - {service: api, update: rollback_completed}
  - {service: db, running: 1..}
