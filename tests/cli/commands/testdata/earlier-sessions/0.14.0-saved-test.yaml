# Question: does the swarm still recover as it did?
# Played by hand.
# `nothing_happens` lets a service pass with the seeds on which it has no outage.
# Its time limits are 1.5 times the longest of ten runs.
# Run: swarmsim test swarm-test.yaml --seeds 1..10
# Saved by swarmsim 0.14.0: test.
name: mine
stack:
  file: [mine.yml]
  name: mine
  stand_in: false
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3], nodes: {}}
timeline:
  - {at: 20s, stop_engine: w2, for: 40s, live: true}
  - {at: 90s, crash: m1, for: 30s, live: true}
expect:
  - {service: web, restored_within: 80s, nothing_happens: true}
  - {service: web, running: 3}
  - {service: agent, restored_within: 90s}
  - {service: agent, running: 6}
  - {leader: any}
strict: true
