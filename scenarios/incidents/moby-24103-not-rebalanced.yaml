# Question: are tasks moved back when a node returns (github:moby/moby#24103, open since 2016)?
# Expect:   no: the node stays empty until a forced update reschedules all tasks.
# Source:   SwarmKit manager/orchestrator; docs.docker.com on rebalancing.
cluster: {managers: 1, workers: 2, nodes: {m1: {availability: drain}}}
services:
  web:
    image: "nginx:1.27"
    deploy: {replicas: 6, update_config: {parallelism: 2, monitor: 1s}}
    x-sim: {pull: 1s, start: 200ms}
timeline:
  - {at: steady + 5s, crash: w1, for: 30s}
  - {at: crash.end + 60s, update: web, force: true}
expect:
  - {node: w1, running: 0, from: crash, until: update}
  - {node: w1, running: 2..4, within: 60s, after: update}
  - {service: web, running: 6, from: crash + 30s, until: update}
