cluster: {managers: 1, workers: 1}
services:
  web: {image: "img0:1"}
timeline:
  - {at: 60s, crash: leader, for: 2s}
  - {at: 100s, update: web, deploy: {restart_policy: {max_attempts: 2}}, x-sim: {run: 3s}}
  - {at: 110s, update: web, deploy: {placement: {constraints: ["node.role == worker"]}}}
seed: 32759
checks: invariants
