# Question: does the run end as it does without the interruption?
# Found:    At 3.820 s, before the operator's command scaled web to 2, `GET /services/web` failed: the swarm had no leader (status 500). The program then changed nothing more.
#           Undisturbed, a later write of the program scaled side to 2. That write never came.
#           At the end, side has 1 replica instead of 2.
# Saved by swarmsim 0.8.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  web: {image: "web:1"}
  side: {image: "side:1"}
duration: 120s
timeline:
  - {at: 10s, scale: web, replicas: 2}
command:
  controller: true
  run: [python, program.py]
  crash_point: {effect: fail_read, read: "GET /services/web", before: true, after_write: "controlapi update of service web (mode.replicas=2)"}
seed: 1
