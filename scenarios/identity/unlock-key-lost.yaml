# Question: autolock is on, a manager restarts, and nobody has its unlock key. What still works?
# Expect:   the other two managers keep working. The locked one counts as unreachable, and must leave by force and join
#           again. Its old node must be demoted and removed, or it counts toward the quorum forever.
# Source:   moby daemon/cluster/errors.go, SwarmKit manager/deks.go.
cluster: {managers: 3, workers: 2, swarm: {autolock: true}}
services:
  web: {image: nginx:1.27, deploy: {replicas: 5}}
timeline:
  - {at: 10s, crash: m3, for: 5s}
  - {at: 20s, unlock_swarm: m3, key: SWMKEY-1-guess, refused: "swarm could not be unlocked: invalid key provided", name: guess}
  - {at: 25s, leave: m3, refused: Swarm is encrypted and locked, name: polite}
  - {at: 40s, leave: m3, force: true, name: by-force}
  - {at: 45s, demote: m3}
  - {at: 55s, remove_node: m3}
  - {at: 60s, join: m3, as: manager, name: anew}
expect:
  - {leader: m1, nothing_happens: true}
  - {node: m3, state: down, from: 30s, until: remove_node}
  - {node: m3, state: ready, within: 5s, after: anew}
  - {service: web, restored_within: 30s}
