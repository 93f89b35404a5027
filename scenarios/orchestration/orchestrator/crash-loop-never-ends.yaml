# Rule:   A task that keeps failing is replaced every time, and never after more than six minutes.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {delay: 3m}}, x-sim: {run: 2s, exit: 1}}
timeline:
  - {at: 35m, update: www, image: app:2, x-sim: {run: never}}
expect:
  - {service: www, started: 6.., until: update}
  - {service: www, running: 1}
