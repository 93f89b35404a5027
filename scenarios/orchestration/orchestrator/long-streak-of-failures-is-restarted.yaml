# Rule:   Without `max_attempts`, a slot is restarted even after 65 failures in a row.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart
checks: all
# This is the longest period whose grace is within six minutes, so it also tries a dispatcher's limit.
cluster: {managers: 1, swarm: {dispatcher_heartbeat: 2m}}
services:
  www: {image: app:1, x-sim: {start: 1s, run: 1s, exit: 1}}
timeline:
  - {when: {event: RestartScheduled, service: www, count: 65}, update: www, image: app:2, x-sim: {run: never}}
duration: 7h  # enough for a component that waits six minutes each time
expect:
  - {service: www, started: 66..}
  - {service: www, running: 1}
