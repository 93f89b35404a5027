# Question: why does a new leader begin with an empty entry?
# Expect:   m1 loses its majority with an entry under way, and is elected again when m2 is back. It must not
#           commit that entry by counting, and nothing of its own follows, so it waits for ever and manages nothing.
# Source:   Raft section 8; thesis section 6.4.
without: [empty-entry]
duration: 300s
cluster: {managers: 3, workers: 3, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 6}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, crash: m3, name: third}
  - {at: steady + 5s, crash: m2, for: 30s, name: outage}
  - {at: outage + 1s, label: w1, labels: {zone: a}, via: m1, refused: leader}   # only m1 logs this, so only m1 can win
  - {at: outage.end + 40s, kill: web.1}                      # no manager will notice this
expect:
  - {leader: m1, within: 45s, after: outage.end}
  - {violates: convergence}
