# The reaper looks at a slot only when a task is created in it, so it never deletes a task that is not replaced.
checks: invariants
cluster: {managers: 1, workers: 1, swarm: {task_history_limit: 0}}
services:
  once: {image: "once:1", deploy: {restart_policy: {condition: none}}}
  each: {image: "each:1", deploy: {mode: global, restart_policy: {condition: none}}}
timeline: [{at: 10s, kill: once.1}, {at: 12s, kill: each.w1}]
duration: 3m
