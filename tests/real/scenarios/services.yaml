# Question: do the service commands and `x-sim` have the same effect on a real swarm?
duration: 70s
cluster:
  managers: 1
  workers: 1
  nodes: {w1: {labels: {zone: a}}}
  swarm: {task_history_limit: 2}
services:
  web:
    image: web:1
    deploy: {placement: {constraints: [node.labels.zone == a]}}
    x-sim: {pull: 1s..2s, start: 4s, stop: 3s, stop_exit: 0}
  checked:
    image: checked:1
    healthcheck: {interval: 2s, retries: 10}
    deploy: {mode: global, update_config: {failure_action: rollback}}
    x-sim: {health: 7s, listen: 2s}
  brief:
    image: brief:1
    deploy: {restart_policy: {condition: on-failure, delay: 2s, max_attempts: 1}}
    x-sim: {run: 5s, exit: 3}
  late:
    image: late:1
    x-sim: {listen: 5s}
timeline:
  - {at: 10s, create: late}
  - {at: 15s, update: web, image: "web:2", name: release}
  - {at: 20s, update: checked, image: "checked:2", x-sim: {fail: start}}
  - {at: 22s, scale: late, replicas: 2}
  - {at: release + 20s, rollback: web}
  - {at: 35s, update: late, force: true}
  - {at: 60s, remove: late}
