# Question: does the run end as it does without the interruption?
# Found:    The leader crashed at 10.008 s, just after the orchestrator created a task of web.1.
#           At the end, the image of web is `web:2` instead of `web:1`.
#           SwarmKit limitation `update-sees-other-failures`: an update counts a new task that it loses with a node as failed, and a new leader forgets the tasks to watch.
# Saved by swarmsim 0.14.0: scenario.
cluster: {managers: 1}
services:
  web: {image: "web:1", deploy: {update_config: {failure_action: rollback}}}
timeline:
  - {at: 10s, update: web, image: "web:2", x-sim: {run: 2s, exit: 1}}
  - {at: "10.008226s", crash: leader, for: 10s, torn: false, crash_point: true, after_write: "orchestrator create of service web (task new, desired ready)"}
duration: 407s
seed: 1
strict: true
