# Question: what does an update do when its new tasks fail immediately (github:moby/swarmkit#1204)?
# Expect:   it pauses after the first failure: one slot is lost, and the others keep the old version. (Without a delay
#           between slots, the update would move on to the next slot before the first one fails.)
# Source:   SwarmKit manager/orchestrator/update; failure action pause, monitor 5 s.
duration: 60s
cluster: {managers: 1, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 4, update_config: {delay: 10s}}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, update: web, image: "web:2", x-sim: {pull: 1s, start: 200ms, run: 3s, exit: 1}}
expect:
  - {service: web, update: paused, within: 10s, after: update}
  - {service: web, running: 3.., from: update}
  - {convergence: waived}
