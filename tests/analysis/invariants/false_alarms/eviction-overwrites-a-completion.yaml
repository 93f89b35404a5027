# The job's next task is already created when the completed one becomes REJECTED, and is restarted.
checks: invariants
cluster: {managers: 2, workers: 0, network: {latency: 100ms}}
services:
  j: {image: "j:1", x-sim: {run: 3s}, deploy: {mode: replicated-job, replicas: 4, placement: {constraints: ["node.labels.x != y"]}}}
timeline:
  - {at: 1s, create: j, max_concurrent: 1}
  - {at: 8930ms, label: m1, labels: {x: "y"}}
duration: 2m
