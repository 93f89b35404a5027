# Question: which tasks get the GPUs, and which wait for one?
# Expect:   a node runs as many tasks as it has GPUs, whether they are declared by count or by name. The fourth task
#           waits with the scheduler's error message until a GPU is free. It then competes with the replacement of the
#           task that ended. If the replacement wins, it holds the GPU during its restart delay.
# Source:   SwarmKit api/genericresource, manager/scheduler/filter.go (ResourceFilter).
duration: 20s
cluster:
  managers: 1
  workers: 3
  nodes:
    w1: {generic_resources: [gpu=a, gpu=b], engine_labels: {disk: ssd}}
    w2: {generic_resources: [gpu=1]}
    w3: {platform: linux/aarch64}
services:
  train:
    image: trainer
    deploy:
      replicas: 4
      resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]}}
    x-sim: {pull: 0s, start: 0s}
  arm:
    image: sensor
    deploy: {placement: {constraints: [node.platform.arch==aarch64]}}
    x-sim: {pull: 0s, start: 0s}
  cache:
    image: cache
    deploy: {mode: global, placement: {constraints: [engine.labels.disk==ssd]}}
    x-sim: {pull: 0s, start: 0s}
timeline:
  - {at: 10s, kill: one of train}
expect:
  - {service: train, pending: 1, error: no suitable node (insufficient resources on 4 nodes), from: 300ms, until: kill}
  - {node: w1, running: 3, from: 300ms, until: kill}           # two trainers and the cache
  - {service: cache, running: 1, from: 300ms}
  - {node: [w2, w3], running: 1, from: 300ms, until: kill}
  - {service: train, running: 3, within: 5.3s, after: kill}
  - {service: train, pending: 1}
  - {convergence: waived}
