# Rule:   A node rejects a task with an invalid mount, and never starts its container.
# Source: Docker daemon/cluster/executor/container/validate.go, validateMounts and
#         daemon/volume/mounts/linux_parser.go, validateMountConfigImpl and validate.go, errBindSourceDoesNotExist
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  relative: {image: app:1, volumes: [{type: tmpfs, target: cache}], deploy: &once {restart_policy: {condition: none}}}
  missing: {image: app:1, volumes: ["/srv:/srv"], x-sim: {missing: {m1: /srv}}, deploy: *once}
  valid: {image: app:1, volumes: [{type: tmpfs, target: /cache}, {type: bind, source: /opt, target: /opt}]}
expect:
  - {service: relative, state: rejected, tasks: 1}
  - {service: missing, state: rejected, tasks: 1}
  - {service: valid, running: 1}
  - {service: relative, running: 0, from: 0s}
  - {service: missing, running: 0, from: 0s}
