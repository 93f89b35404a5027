# Question: why?
# Played by hand.
# `nothing_happens` lets a service pass with the seeds on which it has no outage.
# Its time limits are 1.5 times the longest of ten runs.
# Run: swarmsim test swarm-test.yaml --seeds 1..10
# Saved by swarmsim 0.9.0: test.
name: mine
stack:
  file: [mine.yml]
  name: mine
  stand_in: false
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3], nodes: {}}
timeline:
  - {at: 20s, partition: [[m1], [m2, m3]], live: true, for: 40s}
  - {at: 90s, crash: w2, live: true}
  - {at: 130s, recover: w2, live: true}
expect:
  - {service: web, restored_within: 75s, nothing_happens: true}
  - {service: web, running: 3}
  - {service: agent, restored_within: 80s}
  - {service: agent, running: 6}
  - {leader: any}
strict: true
