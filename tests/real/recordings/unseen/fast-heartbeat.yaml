duration: 70s
cluster: {managers: 1, workers: 2, swarm: {dispatcher_heartbeat: 2s}}
services:
  api: {image: "api:1", deploy: {replicas: 6, restart_policy: {delay: 1s}}}
timeline:
  - {at: steady + 14s, crash: w1}
