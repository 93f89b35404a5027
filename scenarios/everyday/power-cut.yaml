# Question: does everything come back after a power cut of the whole cluster?
# Expect:   yes, after an election. All services start at once, so api exits until db accepts connections.
# Source:   Docker's guide to administering a swarm; a swarm ignores depends_on.
cluster: {managers: 3, workers: 2}
depends_on: needs
services:
  db:
    image: postgres:16
    volumes: ["data:/var/lib/postgresql/data"]
    deploy: {placement: {constraints: [node.hostname == w1]}}
    x-sim: {listen: 12s}
  api: {image: "shop/api:1", depends_on: [db], deploy: {replicas: 2}}
volumes: {data: {}}
timeline:
  - {at: steady + 5s, crash: nodes, for: 60s}
expect:
  - {service: api, serving: 0, from: crash, until: crash.end + 25s}
  # The nodes also have to exchange their routes by gossip, which can take minutes.
  - {service: api, reachable_within: 4m, after: crash.end}
