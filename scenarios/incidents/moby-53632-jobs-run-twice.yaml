# Question: how often does a job run when a manager becomes leader again (github:moby/moby#53632)?
# Expect:   twice, and then endlessly. The jobs orchestrator from its first leadership was never stopped and runs alongside
#           the new one. Once too many tasks have completed, the unsigned count of missing tasks underflows in both.
# Source:   SwarmKit manager/manager.go becomeFollower; fix github:moby/swarmkit#3295 (without jobs-outlive-leadership).
duration: 140s
cluster: {managers: 3, workers: 3, nodes: {m1..m3: {availability: drain}}}
services:
  batch:
    image: batch:1
    deploy: {mode: replicated-job, replicas: 4}
    x-sim: {pull: 1s, start: 200ms, run: 5s}
timeline:
  - {at: 5s, crash: m3, name: third}
  - {at: 5s, crash: m2, for: 30s, name: outage}
  - {at: outage + 1s, label: w1, labels: {zone: a}, via: m1, refused: leader}   # only m1 logs this, so only m1 can win
  - {at: outage.end + 40s, create: batch}
expect:
  - {leader: m1, within: 45s, after: outage.end}
  - {service: batch, started: 50..}
  - {convergence: waived}
