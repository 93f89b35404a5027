cluster: {managers: 1, workers: 0}
services:
  web: {image: "img0:1", deploy: {replicas: 2}}
  probe: {image: "probe:1"}
timeline:
  - {at: 10s, update: web, deploy: {restart_policy: {max_attempts: 2}}, x-sim: {run: 3s}}
  - {at: 10s, when: {event: TaskAccepted, count: 5}, crash: "node of event", for: 30s}
  - {at: 300s, create: probe}
seed: 20601
checks: invariants
