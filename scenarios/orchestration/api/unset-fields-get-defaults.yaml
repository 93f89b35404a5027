# Rule:   By default, a finished task is restarted, no sooner than after 5 s, and a task gets 10 s to stop.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart;
#         moby daemon/cluster/executor/container/adapter.go, shutdown
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, x-sim: {start: 100ms, stop: never}}
timeline:
  - {at: steady + 1s, exit: www}
  - {at: exit + 1s, when: {service: www, running: 1..}, wait: 1s, remove: www}
expect:
  - {service: www, running: 0, from: exit + 100ms, until: exit + 5s}
  - {service: www, running: 0, within: 10s..12s, after: remove}
