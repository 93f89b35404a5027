# Question: how do jobs run to completion, run again, and give up?
# Expect:   the steps and times of the recordings `jobs`.
# Source:   recorded on a real SwarmKit cluster (1 manager, 3 workers).
duration: 24.2s
cluster:
  managers: 1
  workers: 3
services:
  batch:
    image: nginx:1.27
    deploy:
      mode: replicated-job
      replicas: 5
      restart_policy: {condition: on-failure, delay: 1s}
    x-sim: {pull: 0s, start: 0s, stop: 0s, run: 1s, exit: 0, on_stop: complete}
  each:
    image: nginx:1.27
    deploy:
      mode: global-job
      restart_policy: {condition: on-failure, delay: 1s}
    x-sim: {pull: 0s, start: 0s, stop: 0s, run: 2s, exit: 0, on_stop: complete}
  flaky:
    image: nginx:1.27
    deploy:
      mode: replicated-job
      replicas: 1
      restart_policy: {condition: on-failure, delay: 1s, max_attempts: 2}
    x-sim: {pull: 0s, start: 0s, stop: 0s, run: 1s, exit: 1, on_stop: complete}
timeline:
  - {at: 200ms, create: batch, max_concurrent: 2}
  - {at: 203ms, create: each}
  - {at: 206ms, create: flaky}
  - {at: 14.21s, update: batch, force: true}
