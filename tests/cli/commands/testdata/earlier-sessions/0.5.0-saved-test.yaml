# Question: does the swarm still recover as it did?
# Played by hand.
# Its time limits are 1.5 times the longest of ten runs.
# Saved by swarmsim 0.5.0: scenario.
name: mine
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3]}
stack:
  file: mine.yml
  name: mine
  content:
    services:
      web: {image: "nginx:1.27", ports: ["80:80"], deploy: {replicas: 3}}
      db: {image: "postgres:16", environment: {POSTGRES_PASSWORD: HIDDEN_POSTGRES_PASSWORD}}
timeline:
  - {at: 20s, crash: leader, for: 25s, live: true}
  - at: 90s
    deploy: mine.yml
    content:
      services:
        web: {image: "nginx:1.28", ports: ["80:80"], deploy: {replicas: 3}}
        db: {image: "postgres:16", environment: {POSTGRES_PASSWORD: HIDDEN_POSTGRES_PASSWORD}}
    live: true
expect:
  - {service: web, restored_within: 55s}
  - {service: web, running: 3}
  - {service: web, update: completed}
  - {service: db, restored_within: 55s}
  - {service: db, running: 1}
  - {leader: any}
