cluster: {managers: 1, workers: 0}
services:
  web: {image: "img0:1", deploy: {update_config: {failure_action: rollback}}}
timeline:
  - {at: 47s, update: web, deploy: {restart_policy: {max_attempts: 2}}, x-sim: {run: 3s}}
  - {at: 50s, scale: web, replicas: 2}
  - {at: 90s, update: web, environment: {A: "1"}}
  - {at: 120s, scale: web, replicas: 6}
seed: 100843
checks: invariants
