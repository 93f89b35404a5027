# Only the leader that sees a node's removal deletes its global tasks. The next one just shuts them down.
cluster: {managers: 3, workers: 1, network: {latency: 100ms}}
services:
  a: &agent {image: "agent:1", deploy: {mode: global}}
  b: *agent
  c: *agent
  d: *agent
  e: *agent
  f: *agent
  g: *agent
  h: *agent
  i: *agent
  j: *agent
  probe: {image: "probe:1"}
timeline:
  - {at: 40s, remove_node: w1, force: true}
  - {at: 43s, crash: m1, for: 30s}
  - {at: 200s, create: probe}
checks: invariants
