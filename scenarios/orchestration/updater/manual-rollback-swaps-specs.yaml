# Rule:   A manual rollback swaps the current spec with the previous one, so a second rollback undoes the first.
# Source: SwarmKit manager/controlapi/service.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: web, image: app:2}
  - {at: update + 15s, rollback: web, name: back}
  - {at: back + 15s, rollback: web, name: forth}
expect:
  - {service: web, update: rollback_started, at: back + 1s}
  - {service: web, image: app:1, at: back + 14s}
  - {service: web, update: rollback_completed, at: back + 14s}
  - {service: web, image: app:2}
  - {service: web, started: 4}
