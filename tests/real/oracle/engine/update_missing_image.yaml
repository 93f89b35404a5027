# Question: what does an update to an image that there is not do?
# Expect:   the steps and times of the recordings: it is paused, or rolled back, and the old containers of the other tasks serve.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
# Note:     The words of the engine are imitated there; what the swarm makes of them is recorded.
duration: 9.88s
cluster: {managers: 1, workers: 2}
services:
  stays:
    image: stays:1
    deploy: {replicas: 3, restart_policy: {delay: 1s}, update_config: {monitor: 2s}}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
  back:
    image: back:1
    deploy: {replicas: 3, restart_policy: {delay: 1s}, update_config: {monitor: 2s, failure_action: rollback}}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
timeline:
  - {at: 200ms, create: stays}
  - {at: 215ms, create: back}
  - {when: {service: stays, tasks: 3, state: running}, wait: 1s..1.03s, update: stays, image: "nope:1", x-sim: {pull: 500ms, start: 300ms, stop: 500ms, stop_exit: 0, fail: pull}, name: first}
  - {at: first + 9ms, update: back, image: "nope:1", x-sim: {pull: 500ms, start: 300ms, stop: 500ms, stop_exit: 0, fail: pull}}
