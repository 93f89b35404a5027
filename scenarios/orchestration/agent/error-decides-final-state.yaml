# Rule:   An error makes a task REJECTED before it starts and FAILED from then on, and exit code 0 makes it COMPLETE.
# Source: SwarmKit agent/exec/controller.go, Do
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  unprepared: {image: app:1, x-sim: {fail: pull}, deploy: &once {restart_policy: {condition: none}}}
  unstarted: {image: app:2, x-sim: {fail: start}, deploy: *once}
  broken: {image: app:2, x-sim: {run: 1s, exit: 3}, deploy: *once}
  done: {image: app:2, x-sim: {run: 1s}, deploy: *once}
expect:
  - {service: unprepared, state: rejected, tasks: 1}
  - {service: unstarted, state: failed, tasks: 1}
  - {service: broken, state: failed, tasks: 1}
  - {service: unprepared, running: 0}
  - {service: unstarted, running: 0}
  - {service: broken, running: 0}
  - {service: done, state: complete, tasks: 1}
