# Question: why must a manager that loses leadership stop its leader-only components?
# Expect:   m1 loses its majority, and leads again when m2 is back. What it had not stopped works beside what
#           it started then: two orchestrators add the two missing replicas, two each.
# Source:   SwarmKit manager/manager.go becomeFollower.
without: [stop-on-demotion]
duration: 320s
cluster: {managers: 3, workers: 3, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 6}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, crash: m3, name: third}
  - {at: steady + 5s, crash: m2, for: 30s, name: outage}
  - {at: outage + 1s, label: w1, labels: {zone: a}, via: m1, refused: leader}   # only m1 logs this, so only m1 can win
  - {at: outage.end + 40s, scale: web, replicas: 8}
expect:
  - {leader: m1, within: 45s, after: outage.end}
  - {violates: convergence}
