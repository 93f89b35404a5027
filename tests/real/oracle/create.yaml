# Question: does a service come up as on a real cluster?
# Expect:   the steps and times of the recordings `create`.
# Source:   recorded on a real SwarmKit cluster (3 managers, 3 workers).
duration: 1.6s
cluster:
  managers: 3
  workers: 3
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 12}
    x-sim: {pull: 0s, start: 0s, stop: 0s, on_stop: complete}
timeline:
  - {at: 200ms, create: web}
