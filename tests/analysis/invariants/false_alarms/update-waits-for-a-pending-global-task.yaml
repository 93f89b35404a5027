# No agent can confirm that the pending task has stopped, so its replacement waits for a minute.
cluster: {managers: 1, workers: 0}
services:
  extra5: {image: "extra5:1", deploy: {mode: global}, volumes: [{type: cluster, source: "group:extra-disks", target: "/data"}]}
timeline:
  - {at: 200s, update: extra5, volumes: []}
seed: 5249
duration: 843s
checks: invariants
