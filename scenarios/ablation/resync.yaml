# Question: why does a new leader reread the store, instead of only reacting to new events?
# Expect:   the leader dies during an update of api, and while the replacement of web.1 waits for its restart delay.
#           No event tells the next leader about either, so the update stays stuck and web.1 stays missing. With the
#           rule, which makes Swarm level-triggered, both are finished.
# Source:   SwarmKit manager/orchestrator/replicated/replicated.go Run, taskinit/init.go CheckTasks.
without: [resync]
duration: 320s
cluster: {managers: 3, workers: 3, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "web:1", deploy: {replicas: 3}, x-sim: {pull: 1s, start: 200ms}}
  api: {image: "api:1", deploy: {replicas: 3, update_config: {delay: 10s}}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, update: api, image: "api:2"}
  - {at: update + 5s, kill: web.1}
  - {at: kill + 2s, crash: leader}
expect:
  - {service: web, running: 2, from: crash}
  - {service: api, update: updating}
  - {violates: convergence}
