# The rollback is reported as completed at once. The next update clears that status while the rollback is still at work.
cluster: {managers: 3, workers: 1, network: {latency: 100ms}}
services:
  probe: {image: "p:1"}
  a:
    image: "a:1"
    deploy:
      replicas: 6
      update_config: {parallelism: 0, order: start-first}
      rollback_config: {delay: 7s, order: start-first}
timeline:
  - {at: 16s, update: a, image: "a:2"}
  - {at: 31532ms, rollback: a}
  - {at: 43382ms, kill: a}
  - {at: 50758ms, update: a, image: "a:1"}
  - {at: 130s, create: probe}
seed: 382
checks: invariants
