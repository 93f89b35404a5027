# Question: what does it cost when the leader's engine is restarted within two seconds?
# Expect:   as much as a crash. The leader restarts as a follower, so the managers wait for an election timeout. Then every node is
#           UNKNOWN until it registers. Only the old leader's containers are lost, and replacing them needs a leader.
# Source:   SwarmKit manager/state/raft, manager/dispatcher, agent/agent.go (Leave); recorded on a real swarm.
duration: 75s
cluster: {managers: 3, workers: 3}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 12}
    x-sim: {pull: 0s, start: 0s, stop: 0s}
timeline:
  - {at: 200ms, create: web}
  - {at: 2.5s, stop_engine: leader, for: 2s}
expect:
  - {leader: none, from: stop_engine + 100ms, until: stop_engine + 7s}
  - {leader: any, restored_within: 60s}
  - {service: web, running: 10, from: stop_engine + 100ms, until: stop_engine + 12s}
  - {service: web, started: 14}
  - {service: web, running: 12}
  - {node: nodes, state: ready}
