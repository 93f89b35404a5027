# Question: in which steps does an update replace tasks, one at a time?
# Expect:   the steps and times of the recordings: 2.2 s a task, during which the new image is pulled.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
duration: 12.77s
cluster: {managers: 1, workers: 2}
services:
  web:
    image: web:1
    deploy: {replicas: 3, update_config: {parallelism: 1, monitor: 1s}}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
timeline:
  - {at: 200ms, create: web}
  - {when: {service: web, tasks: 3, state: running}, wait: 1s..1.03s, update: web, image: "web:2", x-sim: {pull: 1s, start: 300ms, stop: 500ms, stop_exit: 0}}
