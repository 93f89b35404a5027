# Question: a whole swarm was off for 100 days, and certificates are valid for 90. How does it come back?
# Expect:   no node can start, so Docker refuses `docker swarm init --force-new-cluster`. On one manager, back up
#           /var/lib/docker/swarm, move docker-state.json out of it and restart the engine. The command then works,
#           except with autolock, and keeps the services, secrets and tokens. The other hosts leave and join again.
# Source:   moby daemon/cluster/swarm.go `Init`; recorded on Docker Engine 29.7.2.
duration: 101d
cluster: {managers: 3, workers: 2}
services:
  web: {image: nginx:1.27, deploy: {replicas: 5}}
timeline:
  - {at: 1m, crash: nodes, for: 100d, name: holidays}
  - {at: holidays.end + 1m, init_swarm: m1, force_new_cluster: true, refused: not a swarm manager, name: in-vain}
  - {at: holidays.end + 5m, init_swarm: m1, force_new_cluster: true, without_state_file: true, name: force}
  - {at: holidays.end + 6m, leave: [m2, m3, w1, w2], force: true}
  - {at: holidays.end + 7m, join: [m2, m3], as: manager, name: managers-join}
  - {at: holidays.end + 8m, join: workers, name: workers-join}
expect:
  - {leader: none, from: holidays, until: force}
  - {leader: m1, within: 3s, after: force}
  - {node: nodes, state: ready, within: 10s, after: workers-join}
  - {service: web, running: 5, within: 50s, after: force}
