# Question: does a service follow its load?
# Expect:   yes. It grows from 2 to 6 replicas during a rush, and shrinks again afterwards. Plain SwarmKit stays at 2.
# Source:   swarmsim/components/autoscaler.py. The scenario fails without its `components` line.
components: [swarmsim.components:Autoscaler]
cluster: {managers: 1, workers: 2}
services:
  web: {image: "nginx:1.27", ports: ["80:80"], deploy: {replicas: 2}}
timeline:
  - {at: 10s, request: web, rate: 60/s, name: usual}
  - {at: 45s, request: web, rate: 240/s, for: 1m, name: rush}
expect:
  - {service: web, running: 6, from: rush + 20s, until: rush.end}
  - {service: web, running: 2, within: 20s, after: rush.end}
