# Question: what is a restart policy's max_attempts for?
# Expect:   a migration that cannot succeed is tried for ever; with the rule it is started three times and given up.
# Source:   SwarmKit manager/orchestrator/restart, shouldRestart and RecordRestartHistory.
without: [max-attempts]
duration: 60s
cluster: {managers: 1, workers: 2}
services:
  migrate:
    image: migrate:1
    deploy: {restart_policy: {condition: on-failure, delay: 1s, max_attempts: 2}}
    x-sim: {pull: 1s, start: 200ms, run: 1s, exit: 1}
expect:
  - {service: migrate, started: 10..}
  - {service: migrate, running: 0..}
