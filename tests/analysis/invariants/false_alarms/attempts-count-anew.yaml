cluster: {managers: 1, workers: 0}
services:
  web: {image: "web:1"}
timeline:
  - {at: 60s, update: web, environment: {A: "1"}}
  - {at: 100s, update: web, deploy: {restart_policy: {max_attempts: 2}}, x-sim: {run: 3s}}
  - {at: 110s, update: web, environment: {A: "1"}}
seed: 667
duration: 130s
checks: invariants
