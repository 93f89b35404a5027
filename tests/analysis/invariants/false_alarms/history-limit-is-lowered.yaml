cluster: {managers: 1, workers: 1}
services:
  web: {image: "img0:1", deploy: {replicas: 5}, x-sim: {run: 40s}}
  probe: {image: "probe:1"}
timeline:
  - {at: 100s, drain: w1}
  - {at: 130s, drain: m1}
  - {at: 200s, update: web, deploy: {restart_policy: {max_attempts: 2}}}
  - {at: 10m, create: probe}
seed: 55343
checks: invariants
