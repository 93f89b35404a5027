# Question: does a real swarm recover from each kind of fault as the simulated one does?
duration: 120s
cluster:
  managers: 1
  workers: 2
  nodes: {m1: {availability: drain}}
  swarm: {dispatcher_heartbeat: 2s}
services:
  web: {image: "web:1", deploy: {replicas: 2}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 3s, crash: w1, for: 15s}
  - {at: crash.end + 15s, partition: w1, for: 12s, name: isolated}
  - {at: isolated.end + 15s, stop_engine: one of workers, for: 12s}
  - {at: stop_engine.end + 12s, loss: w2, peers: m1, direction: out, share: 90%, for: 12s}
