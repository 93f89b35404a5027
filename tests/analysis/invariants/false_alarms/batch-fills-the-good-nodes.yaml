cluster: {managers: 1, workers: 3, network: {latency: 100ms}}
services:
  web: {image: "img0:1", deploy: {mode: global-job}, x-sim: {run: 5s}}
  extra1: {image: "extra1:1", deploy: {resources: {reservations: {cpus: "3"}}, replicas: 6, update_config: {failure_action: continue}}}
timeline:
  - {at: 10s, update: extra1, deploy: {restart_policy: {max_attempts: 2}}}
  - {at: 14s, update: extra1, image: "extra:3", x-sim: {fail: start}}
seed: 8648
checks: invariants
