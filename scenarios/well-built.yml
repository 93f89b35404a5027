# A stack in which `swarmsim survive scenarios/well-built.yml` finds nothing. Its data lives in a database outside the swarm.
version: "3.8"

x-healthcheck: &healthcheck
  test: ["CMD", "wget", "-q", "--spider", "http://localhost:8080/health"]
  interval: 5s
  start_period: 30s  # longer than the application needs to start

x-deploy: &deploy
  replicas: 3  # any node can fail while another is being rebooted
  update_config:
    order: start-first  # the old task serves until the new one is healthy
    delay: 10s  # replicas of a bad version do not all crash at once
    monitor: 90s  # a crash within this time is a failed update ...
    failure_action: rollback  # ... and is undone
  rollback_config:
    order: start-first

services:
  web:
    image: example/web:42
    ports: ["80:8080"]
    healthcheck: *healthcheck
    deploy: *deploy
  api:
    image: example/api:42
    healthcheck: *healthcheck
    stop_grace_period: 30s  # longer than it needs to finish its requests
    deploy: *deploy
    x-sim: {listen: 10s, stop: 15s}
