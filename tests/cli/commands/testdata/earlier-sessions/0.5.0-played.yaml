# Question: what happens?
# Played by hand.
# Saved by swarmsim 0.5.0: session. Result PASS. Digest 25d3fa143659.
name: mine
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3], probes: exact}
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
duration: 180s
seed: 1
