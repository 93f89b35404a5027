# Question: which error does a swarm command print on an engine that cannot run it?
# Expect:   each engine gives its own reason: it is a worker, not in a swarm, locked or expired, or the swarm has no leader.
# Source:   moby daemon/cluster/errors.go, cluster.go (errNoManager).
duration: 100s
cluster: {managers: 3, workers: 2, swarm: {autolock: true}}
services:
  web: {image: nginx:1.27, deploy: {replicas: 2}}
timeline:
  - {at: 5s, scale: web, replicas: 3, via: w1, name: worker, refused: Worker nodes can't be used to view or modify cluster state}
  - {at: 6s, join_token: worker, via: w1, name: its-token, refused: promote the current node to a manager}
  - {at: 10s, leave: w2}
  - {at: 11s, drain: m1, via: w2, name: outside, refused: Use "docker swarm init" or "docker swarm join" to connect this node to swarm}
  - {at: 15s, crash: m3, for: 5s, name: restart}
  - {at: 25s, remove: web, via: m3, name: locked, refused: Swarm is encrypted and needs to be unlocked before it can be used}
  - {at: 30s, crash: m2, name: off}
  - {at: 31s, update_swarm: default, task_history_limit: 1, via: m2, name: no-daemon, refused: Cannot connect to the Docker daemon}
  - {at: 70s, promote: w1, via: m1, name: leaderless, refused: The swarm does not have a leader}
expect:
  - {leader: none}
  - {convergence: waived}
