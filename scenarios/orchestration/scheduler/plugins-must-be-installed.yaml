# Rule:   A task runs only on a node that has the drivers of its volumes and of its log, and local volumes and the log
#         driver `none` need no plugin.
# Source: SwarmKit manager/scheduler/filter.go, PluginFilter.Check
checks: all
cluster:
  managers: 1
  workers: 2
  nodes: {w1: {plugins: ["volume:nfs:latest"]}, w2: {plugins: ["log:loki"]}}
volumes: {data: {driver: nfs}, cache: {}}
services:
  files: {image: app, volumes: ["data:/data"], deploy: {replicas: 3}}
  logged: {image: app, logging: {driver: loki}, deploy: {replicas: 3}}
  local: {image: app, volumes: ["cache:/cache", /scratch]}
  silent: {image: app, logging: {driver: none}}
expect:
  - {service: files, running: 3, nodes: w1}
  - {service: logged, running: 3, nodes: w2}
  - {service: local, running: 1}
  - {service: silent, running: 1}
