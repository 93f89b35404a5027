# Rule:   A node's first task on an overlay network waits 10 s for a member that it cannot connect to. The node stays on
#         the network until its last container there stops, so even a prepared replacement then waits again.
# Source: Docker daemon/cluster/executor/container/controller.go, Prepare, Start and Shutdown and
#         daemon/libnetwork/networkdb/networkdb.go, JoinNetwork
checks: all
cluster: {managers: 1, workers: 1, defaults: {images: [app:1]}}
networks: {net: {}}
x-app: &app {image: app:1, networks: [net], x-sim: {start: 100ms}}
services:
  peer: {<<: *app, deploy: {placement: {constraints: [node.hostname == m1]}}}
  www: {<<: *app, deploy: &worker {placement: {constraints: [node.hostname == w1]}}}
  api: {<<: *app, deploy: *worker}
timeline:
  - {at: 2s, partition: w1, port: 7946/tcp, for: 60s}
  - {at: 3s, create: www, name: first}
  - {at: 15s, create: api}
  - {at: 17s, update: www, force: true, name: shared}
  - {at: 28s, remove: api}
  - {at: 35s, update: www, force: true, name: alone}
expect:
  - {service: www, state: preparing, tasks: 1, from: 4s, until: 12s}
  - {service: www, running: 1, at: 15s}
  - {service: api, running: 1, at: 17s}
  - {service: www, started: 2, until: 24s}
  - {service: www, state: starting, tasks: 1, from: 41s, until: 47s}
  - {service: www, running: 1, at: 52s}
