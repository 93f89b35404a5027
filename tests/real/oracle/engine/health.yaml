# Question: when does a container count as running that has a health check?
# Expect:   the steps and times of the recordings.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
# Note:     The rhythm of the probes is imitated there, read in the engine's source.
duration: 14.2s
cluster: {managers: 1, workers: 2}
services:
  late:
    image: late:1
    deploy: {replicas: 1}
    healthcheck: {test: check, interval: 1s, retries: 3, start_period: 6s}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, health: 3.5s}
  never:
    image: never:1
    deploy: {replicas: 1, restart_policy: {delay: 2s, max_attempts: 1}}
    healthcheck: {test: check, interval: 1s, retries: 3}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, health: 1h}
timeline:
  - {at: 200ms, create: late}
  - {at: 205ms, create: never}
