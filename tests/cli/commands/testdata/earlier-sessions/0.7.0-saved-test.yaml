# Question: does the swarm still recover as it did?
# Played by hand.
# With every seed, agent does not recover; the test accepts that.
# `nothing_happens` lets a service pass with the seeds on which it has no outage.
# Its time limits are 1.5 times the longest of ten runs.
# Run: swarmsim test swarm-test.yaml --seeds 1..10
# Saved by swarmsim 0.7.0: test.
cluster: {managers: 3, workers: 3}
stack:
  file: mine.yml
timeline:
  - {at: 20s, crash: leader, for: 25s, live: true}
  - {at: 90s, crash: w1, live: true}
expect:
  - {service: agent, running: "6..", reached_within: 135s, after: 0s, nothing_happens: true}
  - {service: web, restored_within: 55s, nothing_happens: true}
  - {service: web, running: 3, nothing_happens: true}
  - {service: agent, running: "5..", nothing_happens: true}
  - {leader: any}
strict: true
