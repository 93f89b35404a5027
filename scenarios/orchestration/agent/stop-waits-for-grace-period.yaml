# Rule:   A container that ignores SIGTERM is killed after its `stop_grace_period`, and only then is its task SHUTDOWN.
#         The task of a stopped container is SHUTDOWN whatever the exit code.
# Source: Docker daemon/cluster/executor/container/adapter.go, shutdown and SwarmKit agent/exec/controller.go, Do
checks: all
cluster: {managers: 1}
services:
  patient: {image: app:1, stop_grace_period: 20s, deploy: {mode: global}, x-sim: {stop: never}}
  usual: {image: app:1, deploy: {mode: global}, x-sim: {stop: never}}
  quick: {image: app:1, deploy: {mode: global}, x-sim: {stop: 100ms}}
  graceful: {image: app:1, deploy: {mode: global}, x-sim: {stop_exit: 0}}
timeline:
  - {at: steady + 1s, drain: m1}
expect:
  - {service: quick, running: 0, within: 1s..2s, after: drain}
  - {service: usual, running: 0, within: 10s..12s, after: drain}
  - {service: patient, running: 0, within: 20s..22s, after: drain}
  - {service: patient, state: shutdown, tasks: 1, within: 20s..22s, after: drain}
  - {service: graceful, state: shutdown, tasks: 1}
  - {service: graceful, running: 0}
