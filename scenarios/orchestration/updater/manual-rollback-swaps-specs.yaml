# Rule:   A manual rollback swaps the current spec with the previous one, so a second rollback undoes the first.
# Source: SwarmKit manager/controlapi/service.go, UpdateService
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 15s, rollback: www, name: back}
  - {at: back + 15s, rollback: www, name: forth}
expect:
  - {service: www, update: rollback_started, at: back + 1s}
  - {service: www, image: app:1, at: back + 14s}
  - {service: www, update: rollback_completed, at: back + 14s}
  - {service: www, image: app:2}
  - {service: www, started: 4}
