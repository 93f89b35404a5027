# Question: what happens?
# Played by hand.
# Saved by swarmsim 0.6.0: session. Result PASS. Digest b1183d13f083.
name: mine
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3], probes: exact}
stack:
  file: mine.yml
  name: mine
  content:
    services:
      web: {image: "nginx:1.27", ports: ["80:80"], deploy: {replicas: 3}}
      agent: {image: "agent:1", deploy: {mode: global}}
timeline:
  - {at: 20s, crash: leader, for: 25s, live: true}
  - at: 90s
    deploy: mine.yml
    content:
      services:
        web: {image: "nginx:1.28", ports: ["80:80"], deploy: {replicas: 3}}
        agent: {image: "agent:1", deploy: {mode: global}}
    live: true
duration: 180s
seed: 1
