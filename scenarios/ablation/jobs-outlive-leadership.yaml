# Question: what happens to a job when its manager becomes leader a second time, and what does the fix change?
# Expect:   with the jobs orchestrator stopped on demotion each of the four runs takes place once. As SwarmKit is, the
#           one of m1's first leadership works beside the new one: there are eight, and then more without end.
# Source:   github:moby/moby#53632, fix github:moby/swarmkit#3295.
without: [jobs-outlive-leadership]
duration: 140s
cluster: {managers: 3, workers: 3, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 3}, x-sim: {pull: 1s, start: 200ms}}
  batch:
    image: batch:1
    deploy: {mode: replicated-job, replicas: 4}
    x-sim: {pull: 1s, start: 200ms, run: 5s}
timeline:
  - {at: steady + 5s, crash: m3, name: third}
  - {at: steady + 5s, crash: m2, for: 30s, name: outage}
  - {at: outage + 1s, label: w1, labels: {zone: a}, via: m1, refused: leader}   # only m1 logs this, so only m1 can win
  - {at: outage.end + 40s, create: batch}
expect:
  - {leader: m1, within: 45s, after: outage.end}
  - {service: batch, completed: 4}
  - {service: batch, started: 4}
