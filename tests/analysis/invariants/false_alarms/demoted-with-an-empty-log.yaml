cluster: {managers: 4, workers: 0}
services:
  probe: {image: "probe:1"}
  web: {image: "img0:1", deploy: {replicas: 3}}
timeline:
  - {at: 4ms, demote: m4}
  - {at: 4ms, when: {event: TaskChanged, count: 5}, crash: m4, for: 300ms}
  - {at: 38ms, when: {event: RaftRestarted, count: 1}, crash: "node of event", for: 300ms}
  - {at: 600s, create: probe}
seed: 17401
checks: invariants
