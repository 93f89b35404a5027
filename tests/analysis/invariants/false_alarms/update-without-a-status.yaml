cluster: {managers: 1, workers: 0}
services:
  probe: {image: "probe:1"}
  web: {image: "img0:1", deploy: {mode: global}}
timeline:
  - {at: 48s, update: web, deploy: {update_config: {order: start-first}}, image: "other:4"}
  - {at: 50s, kill: web}
  - {at: 50s, update: web, image: "other:4"}
  - {at: 600s, create: probe}
seed: 51323
checks: invariants
