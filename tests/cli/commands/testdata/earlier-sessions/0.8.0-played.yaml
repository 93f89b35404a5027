# Question: what happens?
# Played by hand.
# Saved by swarmsim 0.8.0: session. Result PASS. Digest d8f8bc94dcc6.
name: mine
cluster: {managers: [m1, m2, m3], workers: [w1, w2, w3], probes: exact}
stack:
  file: mine.yml
  name: mine
  content:
    services:
      web: {image: "nginx:1.28", ports: ["80:80"], deploy: {replicas: 3}}
      agent: {image: "agent:1", deploy: {mode: global}}
timeline:
  - {at: 20s, partition: w2, for: 40s, live: true}
  - {at: 90s, crash: leader, for: 25s, live: true}
duration: 240s
seed: 1
