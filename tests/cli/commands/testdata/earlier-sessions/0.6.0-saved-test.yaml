# Question: does the swarm still recover as it did?
# Played by hand.
# Earlier versions are copies, so a deploy also replaces the tasks whose values they hide.
# Its time limits are 1.5 times the longest of ten runs.
# Saved by swarmsim 0.6.0: scenario.
name: mine
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3]}
stack:
  file: mine.yml
  name: mine
  content:
    services:
      web: {image: "nginx:1.27", ports: ["80:80"], deploy: {replicas: 3}}
      agent: {image: "agent:1", deploy: {mode: global}}
timeline:
  - {at: 20s, crash: leader, for: 25s, live: true}
  - {at: 90s, deploy: mine.yml, live: true, prune: true}
expect:
  - {service: web, running: "3..", reached_within: 90s, after: 0s}
  - {service: agent, running: "6..", reached_within: 90s, after: 0s}
  - {service: web, restored_within: 55s}
  - {service: web, running: 3}
  - {service: web, update: completed}
  - {service: agent, restored_within: 55s}
  - {service: agent, running: 6}
  - {leader: any}
strict: true
