# Rule:   A change of leader stops and starts no task, and does not run a finished job again.
# Source: SwarmKit manager/orchestrator/replicated/tasks.go, FixTask and manager/orchestrator/jobs/orchestrator.go, init
checks: all
pins: [handle]
cluster: {managers: 3, workers: 1, nodes: {m1..m3: {availability: drain}}}
services:
  www: {image: app:1, deploy: {replicas: 2}}
  agent: {image: app:1, deploy: {mode: global}}
  batch: {image: app:1, deploy: {mode: replicated-job}, x-sim: {run: 1s}}
  sweep: {image: app:1, deploy: {mode: global-job}, x-sim: {run: 1s}}
timeline:
  - {at: 10s, crash: leader}
expect:
  - {leader: [m2, m3]}
  - {node: w1, running: 3, from: crash}
  - {service: www, started: 2}
  - {service: agent, started: 1}
  - {service: batch, started: 1}
  - {service: sweep, started: 1}
