cluster: {managers: 3, workers: 2}
services:
  probe: {image: "probe:1"}
  web: {image: "img0:1", deploy: {mode: global}}
timeline:
  - {at: 20s, when: {event: ContainerExited, count: 1}, leave: "node of event", force: true}
  - {at: 50s, update: web, image: "other:2"}
  - {at: 50s, when: {event: TaskChanged, count: 1}, update: web, image: "other:2"}
  - {at: 600s, create: probe}
seed: 23553
checks: invariants
