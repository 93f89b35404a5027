# Question: which containers that exit are started again, when, and how often?
# Expect:   the steps and times of the recordings `restart_on_failure`.
# Source:   recorded on a real SwarmKit cluster (1 manager, 2 workers).
duration: 35.2s
cluster:
  managers: 1
  workers: 2
services:
  web:
    image: nginx:1.27
    deploy:
      replicas: 2
      restart_policy: {condition: any, delay: 2s, max_attempts: 3}
    x-sim: {pull: 0s, start: 0s, stop: 0s, run: 1s, exit: 1, on_stop: complete}
  job:
    image: nginx:1.27
    deploy:
      replicas: 2
      restart_policy: {condition: on-failure, delay: 2s}
    x-sim: {pull: 0s, start: 0s, stop: 0s, run: 1s, exit: 0, on_stop: complete}
  dflt:
    image: nginx:1.27
    deploy: {replicas: 1}
    x-sim: {pull: 0s, start: 0s, stop: 0s, run: 1s, exit: 1, on_stop: complete}
timeline:
  - {at: 200ms, create: web}
  - {at: 202ms, create: job}
  - {at: 203ms, create: dflt}
