# Two replacements wait a minute each for a pending task, which gets its volume only when the update is over.
# Question: does the swarm recover from this?
# Found:    the swarm took 124.7 s to recover after the last disturbance, bound 98.0 s (no component is blamed: buggy:Bad1 made no write or decision in this run)
# Saved by swarmsim 0.3.0: scenario.
cluster: {managers: 1, workers: 2, defaults: {plugins: ["csi:extra-storage"]}}
services:
  extra4: {image: "extra4:1", deploy: {mode: global}, volumes: [{type: cluster, source: extra-data, target: "/data", read_only: true}]}
timeline:
  - {at: 8s, create_volume: extra-data, driver: extra-storage}
  - {at: 15m, update: extra4, volumes: []}
seed: 180
duration: 1868s
volumes:
  extra-data: {external: true}
checks: invariants
