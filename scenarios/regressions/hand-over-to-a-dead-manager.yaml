# Question: does a leader keep working when it transfers leadership to a manager that is off?
# Expect:   yes. The decisions that its scheduler made in the meantime are written once the transfer has failed.
cluster: {managers: 3, workers: 0, network: {latency: 100ms}}
services:
  web: {image: "img0:1", ports: ["8080:80"]}
networks:
  net: {}
timeline:
  - {at: 8ms, crash: m3, for: 90s}
  - {at: 900ms, demote: m1}
  - {at: 60s, promote: m1}
expect:
  - {service: web, running: 1}
seed: 28039
checks: invariants
