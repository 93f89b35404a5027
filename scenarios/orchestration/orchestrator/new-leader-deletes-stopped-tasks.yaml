# Rule:   A new leader deletes the tasks that were scaled away and had stopped under the old one.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, Run
checks: all
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  www: {image: app:1, deploy: {restart_policy: {condition: none}}}
timeline:
  - {at: steady + 2s, scale: www, replicas: 0}
  - {at: steady + 1s, when: {event: TaskChanged, now: SHUTDOWN}, crash: leader}
expect:
  - {service: www, state: shutdown, tasks: 0}
