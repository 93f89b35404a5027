# Question: what does a manager refuse, and what a node?
# Expect:   the steps and times of the recordings.
# Source:   recorded on a real swarm (engine 28.2.2; containers, images and networks are stand-ins).
# Note:     The words of the node are imitated there; what the swarm makes of them is recorded. Which task w1 gets is
#           chance.
duration: 9.71s
cluster: {managers: 1, workers: 2}
services:
  front:
    image: front:1
    deploy: {replicas: 1}
    ports: ["8080:80"]
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
  second:
    image: second:1
    deploy: {replicas: 1}
    ports: ["8080:80"]
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0}
  data:
    image: data:1
    deploy: {replicas: 3, restart_policy: {delay: 1s}}
    volumes: ["/srv:/data"]
    x-sim: {pull: 0s, start: 300ms, stop: 500ms, stop_exit: 0, missing: {w1: /srv}}
timeline:
  - {at: 200ms, create: front}
  - {at: 1.7s, create: second, refused: port '8080' is already in use by service 'front'}
  - {at: 2.7s, create: data}
