cluster: {managers: 2, workers: 3}
services:
  web: {image: "img0:1", deploy: {replicas: 5, update_config: {parallelism: 2, failure_action: rollback}}}
timeline:
  - {at: 12719ms, demote: m1}
  - {at: 13s, stop_engine: m1, for: 100s}
  - {at: 20s, drain: w1}
  - {at: 30s, update: web, environment: {A: "1"}}
  - {at: 43162ms, update: web, image: "bad:3", x-sim: {fail: pull}}
  - {at: 43341ms, update: web, deploy: {restart_policy: {delay: 1s}}}
seed: 53031
checks: invariants
