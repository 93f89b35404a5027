# Question: what happens to an update to an image that does not exist?
# Expect:   its first two tasks are rejected, and the update is paused. Those two slots keep retrying, once per restart
#           delay. The other slots are not affected.
# Source:   SwarmKit manager/orchestrator/update/updater.go; agent/exec/controller.go: REJECTED before STARTING.
duration: 20s
cluster: {managers: 1, workers: 3}
services:
  web:
    image: nginx:1.27
    deploy:
      replicas: 6
      restart_policy: {condition: any, delay: 2s}
      update_config: {parallelism: 2, delay: 1s, monitor: 3s}
    x-sim: {pull: 0s, start: 0s, stop: 0s}
timeline:
  - {at: 200ms, create: web}
  - {at: 2s, update: web, image: "nginx:typo", x-sim: {fail: pull}}
expect:
  - {service: web, update: paused, within: 500ms, after: update}
  - {service: web, running: 4, within: 1s..1.5s, after: update}      # old containers are told to stop after a second
  - {service: web, tasks: 1.., state: rejected}
  - {service: web, started: 6}
  - {convergence: waived}
