cluster: {managers: 3, workers: 0, network: {latency: 100ms}}
services:
  web: {image: "img0:1", deploy: {replicas: 5}, x-sim: {run: 40s, exit: 1}}
  db: {image: "img1:1", deploy: {replicas: 5}, x-sim: {run: 40s}}
  probe: {image: "probe:1"}
timeline:
  - {at: 60s, when: {event: TaskAccepted, count: 2}, demote: m2}
  - {at: 300s, create: probe}
seed: 2773
checks: invariants
