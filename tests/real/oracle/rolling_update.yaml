# Question: in which steps does a rolling update replace tasks?
# Expect:   the steps and times of the recordings `rolling_update`.
# Source:   recorded on a real SwarmKit cluster (1 manager, 3 workers).
duration: 15.54s
cluster:
  managers: 1
  workers: 3
services:
  web:
    image: nginx:1.27
    deploy:
      replicas: 6
      update_config: {parallelism: 2, delay: 1s, monitor: 2s}
    x-sim: {pull: 0s, start: 0s, stop: 0s, on_stop: complete}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 6, state: running}, wait: 1s..1.04s, update: web, image: "nginx:1.28"}
