# The dynamic port for 80 keeps 8080, which 81 needs too. The allocator's retry starts without the old numbers.
cluster: {managers: 1, workers: 0}
services:
  web: {image: "web:1"}
  probe: {image: "probe:1"}
timeline:
  - {at: 10s, update: web, ports: ["8080:80", "81"]}
  - {at: 30s, update: web, ports: ["8080:81", "80"]}
  - {at: 400s, create: probe}
checks: invariants
