# Rule:   While its update is paused, a service still has its tasks replaced, and can be scaled and rolled back.
# Source: SwarmKit manager/orchestrator/replicated/tasks.go, handleTaskChange and manager/controlapi/service.go,
#         UpdateService
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 2}}
  api: {image: app:1, deploy: {replicas: 2}}
timeline:
  - {at: steady + 1s, fail_tasks: m1, for: 20s}
  - {at: fail_tasks, update: www, image: app:2}
  - {at: fail_tasks, update: api, image: app:2}
  - {at: fail_tasks + 15m, kill: www}
  - {at: kill, scale: api, replicas: 0}
  - {at: kill + 8m, rollback: www}
expect:
  - {service: www, update: paused, from: kill, until: rollback}
  - {service: api, update: paused, at: kill}
  - {service: www, running: 2, at: rollback}
  - {service: www, update: rollback_completed}
  - {service: api, running: 0}
