# Question: the old container of a database survives SIGKILL. Does the update wait for it?
# Expect:   only for the grace period and 14 s more. Then the new container starts on the same volume.
# Source:   moby daemon/kill.go; moby#51343; recorded on Docker 29.7.2.
cluster: {managers: 1}
volumes: {data: {}}
services:
  db: {image: shop/db:1, volumes: ["data:/data"], x-sim: {accept: two-writers}}
timeline:
  - {at: steady + 4s, unkillable: db, for: 1m}
  - {at: steady + 5s, update: db, image: shop/db:2}
expect:
  - {service: db, running: 2, reached_within: 25s..30s, after: update}
  - {service: db, running: 1}
