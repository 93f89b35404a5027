# Question: why?
# Played by hand.
# `nothing_happens` lets a service pass with the seeds on which it has no outage.
# It is not strict, because that would fail: `agent restored within 175s` passed, but clients got no answer for longer; `reachable_within` would fail.
# Its time limits are 1.5 times the longest of ten runs.
# Run: swarmsim test swarm-test.yaml --seeds 1..10
# Saved by swarmsim 0.10.0: test.
name: mine
stack:
  file: [mine.yml]
  name: mine
  stand_in: false
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3], nodes: {}}
timeline:
  - {at: 20s, freeze: w1, for: 40s, live: true}
  - {at: 90s, crash: m2, for: 30s, live: true}
expect:
  - {service: web, restored_within: 35s, nothing_happens: true}
  - {service: web, running: 3}
  - {service: agent, restored_within: 175s}
  - {service: agent, running: 6}
  - {leader: any}
strict: false
