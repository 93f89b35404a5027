# Rule:   A node that becomes available gets a global job's task only when another task of the job ends.
# Source: SwarmKit manager/orchestrator/jobs/orchestrator.go, handleEvent
checks: all
cluster: {managers: 1, workers: 1, nodes: {w1: {availability: pause}}}
services:
  sweep: {image: app:1, deploy: {mode: global-job}, x-sim: {start: 4s, run: 8s}}
timeline:
  - {at: 0s, when: {service: sweep, state: starting, tasks: 1}, activate: w1}
  - {name: ended, when: {event: ContainerExited, service: sweep}}
expect:
  - {event: TaskChanged, service: sweep, action: CREATE, count: 1, until: ended}
  - {service: sweep, completed: 2}
