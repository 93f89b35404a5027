# Rule:   A new leader places the tasks that its predecessor left pending, and reserves nothing for tasks that have
#         ended.
# Source: SwarmKit manager/scheduler/scheduler.go, setupTasksList and Run
checks: all
cluster: {managers: 1, workers: 1, defaults: {cpus: 2, plugins: ["csi:ebs"]}, nodes: {m1: {availability: drain}}}
volumes: {data: {external: true}}
services:
  done:
    image: job
    deploy: {mode: replicated-job, resources: {reservations: {cpus: "2"}}}
    x-sim: {run: 1s}
  big:
    image: app
    ports: [{target: 80, published: 8080, mode: host}]
    deploy: {resources: {reservations: {cpus: "2"}}}
  db:
    image: db
    volumes: [{type: cluster, target: /data, source: data}]
    deploy: {resources: {reservations: {cpus: "1"}}}
  agent: {image: agent, ports: [{target: 80, published: 8080, mode: host}], deploy: {mode: global}}
  job: {image: job, deploy: {mode: replicated-job, resources: {reservations: {cpus: "1"}}}, x-sim: {run: 1s}}
timeline:
  - {at: 0s, create_volume: data, driver: ebs}
  - {at: 7s, create: big}
  - {at: 10s, create: db}
  - {at: 10s, create: agent}
  - {at: 10s, create: job}
  - {at: 15s, stop_engine: m1, for: 1s}
  - {at: 45s, remove: big}
expect:
  - {service: db, pending: 1, from: 11s, until: remove}
  - {service: agent, pending: 1, from: 11s, until: remove}
  - {service: job, pending: 1, from: 11s, until: remove}
  - {service: job, completed: 1}
  - {service: db, running: 1}
  - {service: agent, running: 1}
