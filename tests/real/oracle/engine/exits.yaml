# Question: which containers that exit are started again, how often, and what does their last task say?
# Expect:   the steps and times of the recordings.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
duration: 11.23s
cluster: {managers: 1, workers: 2}
services:
  any0:
    image: exits:1
    deploy: {replicas: 1, restart_policy: {condition: any, delay: 1s, max_attempts: 2}}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, run: 1s, exit: 0}
  any1:
    image: exits:1
    deploy: {replicas: 1, restart_policy: {condition: any, delay: 1s, max_attempts: 2}}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, run: 1s, exit: 1}
  failure0:
    image: exits:1
    deploy: {replicas: 1, restart_policy: {condition: on-failure, delay: 1s, max_attempts: 2}}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, run: 1s, exit: 0}
  failure1:
    image: exits:1
    deploy: {replicas: 1, restart_policy: {condition: on-failure, delay: 1s, max_attempts: 2}}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, run: 1s, exit: 1}
  none0:
    image: exits:1
    deploy: {replicas: 1, restart_policy: {condition: none, delay: 1s, max_attempts: 2}}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, run: 1s, exit: 0}
  none1:
    image: exits:1
    deploy: {replicas: 1, restart_policy: {condition: none, delay: 1s, max_attempts: 2}}
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, run: 1s, exit: 1}
timeline:
  - {at: 200ms, create: any0}
  - {at: 205ms, create: any1}
  - {at: 210ms, create: failure0}
  - {at: 215ms, create: failure1}
  - {at: 220ms, create: none0}
  - {at: 225ms, create: none1}
