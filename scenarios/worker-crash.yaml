# Question: are the replicas restored after a worker dies?
# Expect:   DOWN 8 to 17 s after the crash; the replacements start 5 s (restart delay) after that.
# Source:   SwarmKit manager/dispatcher, manager/orchestrator/restart; recorded on a real cluster.
duration: 60s
cluster:
  managers: 3                                  # m1 m2 m3; m1 leads at 0s
  workers: 3                                   # w1 w2 w3
services:                                      # in Compose's own words; created at 0s
  web:
    image: nginx:1.27
    deploy: {replicas: 12, restart_policy: {condition: any, delay: 5s}}
    x-sim: {pull: 1s..3s, start: 200ms}        # how its containers behave
timeline:
  - {at: steady + 5s, crash: w1, for: 30s}
expect:
  - {node: w1, state: down, within: 8s..17s, after: crash}
  - {service: web, restored_within: 25s}
  - {leader_changes: 0}
