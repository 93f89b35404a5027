cluster: {managers: 1, workers: 0}
services:
  extra1: {image: "extra1:1", deploy: {replicas: 4}}
timeline:
  - {at: 2s, update: extra1, image: "extra:2", x-sim: {fail: start}}
  - {at: 4s, update: extra1, deploy: {restart_policy: {max_attempts: 2}}}
seed: 7000512
checks: invariants
