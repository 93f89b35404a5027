cluster: {managers: 2, network: {latency: 100ms}}
services:
  job: {image: "job:1", deploy: {mode: replicated-job, replicas: 4}}
timeline:
  - {at: 16110ms, kill: job}
  - {at: 16250ms, scale: job, replicas: 1}
checks: invariants
