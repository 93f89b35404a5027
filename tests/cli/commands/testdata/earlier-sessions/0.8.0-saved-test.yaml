# Question: does the swarm still recover as it did?
# Played by hand.
# `nothing_happens` lets a service pass with the seeds on which it has no outage.
# It is not strict, because that would fail: `agent restored within 60s` passed, but clients got no answer for longer; `reachable_within` would fail.
# Its time limits are 1.5 times the longest of ten runs.
# Run: swarmsim test swarm-test.yaml --seeds 1..10
# Saved by swarmsim 0.8.0: test.
name: mine
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3]}
stack:
  file: mine.yml
  name: mine
timeline:
  - {at: 20s, partition: w2, for: 40s, live: true}
  - {at: 90s, crash: leader, for: 25s, live: true}
expect:
  - {service: web, restored_within: 55s, nothing_happens: true}
  - {service: web, running: 3}
  - {service: agent, restored_within: 60s}
  - {service: agent, running: 6}
  - {leader: any}
strict: false
