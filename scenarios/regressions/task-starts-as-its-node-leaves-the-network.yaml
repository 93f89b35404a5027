# Question: does a task get traffic if it starts just before its node learns that it has lost its address on the
#           network?
# Expect:   yes. The node stays on a network as long as a container runs there.
cluster: {managers: 5, workers: 3, network: {latency: 100ms}}
services:
  web: {image: "img0:1", deploy: {replicas: 5}}
  db: {image: "img1:1", deploy: {replicas: 5, update_config: {parallelism: 2, failure_action: rollback}}, networks: [net]}
networks:
  net: {}
timeline:
  - {at: 10s, leave: w2}
  - {at: 40s, update: db, image: "bad:3", x-sim: {fail: pull}}
seed: 76281
duration: 160s
checks: invariants
