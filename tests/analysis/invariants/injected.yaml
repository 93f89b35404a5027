# For each injected bug, the kind of violation that it causes in a small scenario. The cluster has one manager and two
# workers unless the case says otherwise, and a command long after the others ends each run.

scale-down-ignores-task-state:
  kind: wrong-task-scaled-down
  cluster: {managers: 1}
  web: {deploy: {replicas: 3}}
  timeline: [{at: 20s, kill: web.1}, {at: 22s, scale: web, replicas: 2}]
global-task-on-a-down-node:
  kind: created-for-unavailable-node
  web: {deploy: {mode: global}}
  timeline: [{at: 10s, crash: w1}, {at: 60s, update: web, image: "web:2"}]
global-tasks-outlive-their-node:
  kind: task-outlives-node
  web: {deploy: {mode: global}}
  timeline: [{at: 10s, remove_node: w1, force: true}]
tasks-outlive-their-job:
  kind: task-outlives-service
  web: {deploy: {mode: global-job}, x-sim: {run: 2s}}
  timeline: [{at: 20s, remove: web}]
attempts-survive-an-update:
  kind: restart-refused
  web: {deploy: {restart_policy: {max_attempts: 1}}}
  timeline: [{at: 10s, kill: web}, {at: 30s, update: web, image: "web:2"}, {at: 60s, kill: web}]
enforcer-uses-old-constraints:
  kind: evicted-without-reason
  web: {deploy: {replicas: 3}}
  timeline:
    - {at: 5s, update: web, image: "web:2", deploy: {placement: {constraints: [node.labels.disk != slow]}}}
    - {at: 40s, update: web, deploy: {placement: {constraints: [node.labels.disk != old]}}}
    - {at: 50s, label: w1, labels: {disk: slow}}
evicted-task-is-not-replaced:
  kind: wrong-replica-count
  web: {deploy: {replicas: 3, placement: {constraints: [node.labels.disk != slow]}}}
  timeline: [{at: 30s, label: w1, labels: {disk: slow}}]
new-leader-forgets-attempts:
  kind: too-many-restarts
  cluster: {managers: 3, workers: 1}
  web: {deploy: {restart_policy: {max_attempts: 1}, placement: {constraints: [node.role == worker]}}}
  timeline: [{at: 10s, kill: web}, {at: 30s, crash: leader, for: 30s}, {at: 90s, kill: web}]
start-first-stops-after-a-failure:
  kind: start-first-ignored
  web: {deploy: {replicas: 2, update_config: {order: start-first}}}
  timeline: [{at: 20s, update: web, image: "web:2", x-sim: {fail: start}, deploy: {restart_policy: {max_attempts: 1}}}]
rollback-keeps-the-version:
  kind: spec-version-reused
  web: {deploy: {replicas: 2, update_config: {failure_action: rollback}}}
  timeline: [{at: 20s, update: web, image: "web:2", x-sim: {fail: start}}]
rollback-uses-the-update-delay:
  kind: update-too-fast
  web: {deploy: {replicas: 2, rollback_config: {delay: 8s}}}
  timeline: [{at: 20s, update: web, image: "web:2"}, {at: 50s, rollback: web}]
waiting-tasks-are-not-spread:
  kind: wrong-node-record
  web: {deploy: {restart_policy: {delay: 30s}}}
  timeline: [{at: 20s, kill: web}, {at: 40s, label: w1, labels: {disk: slow}}]
new-leader-counts-dead-tasks:
  kind: wrong-node-record
  cluster: {managers: 3}
  web: {deploy: {replicas: 2}}
  timeline: [{at: 10s, kill: web}, {at: 30s, crash: leader, for: 30s}]
freed-resources-go-unnoticed:
  kind: task-not-scheduled
  cluster: {managers: 1}
  web: &large {deploy: {resources: {reservations: {cpus: "3"}}}}
  db: *large
  timeline: [{at: 10s, create: db}, {at: 20s, remove: web}]
freed-address-goes-unnoticed:
  kind: task-not-running
  cluster: {managers: 1}
  networks: {small: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}
  web: {deploy: {replicas: 2}, networks: [small]}
  db: {networks: [small]}
  timeline: [{at: 10s, create: db}, {at: 20s, remove: web}]
new-leader-forgets-ports:
  kind: port-not-recorded
  cluster: {managers: 3}
  web: {ports: ["80"]}
  timeline: [{at: 30s, crash: leader, for: 30s}]
ended-tasks-are-orphaned:
  kind: task-transitions
  web: {deploy: {mode: global}}
  timeline: [{at: 10s, kill: web}, {at: 30s, crash: w1, for: 25h}]
assigned-global-task-is-not-sent:
  kind: agent-too-slow
  web: {deploy: {mode: global}}
complete-tasks-are-not-reaped:
  kind: task-not-deleted
  web: {deploy: {mode: global-job}, x-sim: {run: 2s}}
  timeline: [{at: 20s, remove: web}]
running-task-is-reaped:
  kind: task-transitions
  cluster: {managers: 1, swarm: {task_history_limit: 1}}
  web: {x-sim: {stop: 3s}}
  timeline: [{at: 20s, update: web, image: "web:2"}]

# Invented bugs, for the rules that those above do not test.
failure-goes-unnoticed:
  kind: ended-task-ignored
  web: {}
  timeline: [{at: 10s, kill: web}]
drain-goes-unnoticed:
  kind: task-not-moved
  web: {deploy: {replicas: 3}}
  timeline: [{at: 10s, drain: w1}]
ended-task-keeps-its-address:
  kind: address-leaked
  networks: {net: {}}
  web: {networks: [net]}
  timeline: [{at: 10s, kill: web}]
new-leader-forgets-addresses:
  kind: address-not-recorded
  cluster: {managers: 3, workers: 1}
  networks: {net: {}}
  web: {networks: [net], deploy: {placement: {constraints: [node.role == worker]}}}
  timeline: [{at: 30s, crash: leader, for: 30s}]
new-network-moves-a-port:
  kind: allocation-changed
  networks: {net: {}}
  web: {ports: ["80"]}
  timeline: [{at: 10s, update: web, networks: [net]}]
scaling-refills-a-slot:
  kind: restart-against-policy
  web: {deploy: {restart_policy: {condition: none}}}
  timeline: [{at: 10s, kill: web}, {at: 30s, scale: web, replicas: 2}]
restart-window-ignored:
  kind: restart-refused
  web: {deploy: {restart_policy: {max_attempts: 1, window: 20s}}}
  timeline: [{at: 10s, kill: web}, {at: 60s, kill: web}]

# The second set of bugs from SwarmKit's history.
scale-down-ignores-balance:
  kind: wrong-task-scaled-down
  cluster: {managers: 1, workers: 1}
  web: {deploy: {replicas: 2}}
  timeline:
    - {at: 10s, drain: w1}
    - {at: 20s, activate: w1}
    - {at: 30s, scale: web, replicas: 4}
    - {at: 50s, scale: web, replicas: 2}
enforcer-counts-completed-tasks:
  kind: evicted-without-reason
  cluster: {managers: 1}
  web: {deploy: {mode: replicated-job, replicas: 3, resources: {reservations: {cpus: "3"}}}, x-sim: {run: 1s}}
  timeline: [{at: 60s, label: m1, labels: {disk: slow}}]
new-constraints-replace-all-tasks:
  kind: stopped-without-reason
  web: {}
  timeline: [{at: 20s, update: web, deploy: {placement: {constraints: [node.labels.disk != slow]}}}]
long-delay-hides-a-failure:
  kind: update-ignores-failure
  web: {deploy: {update_config: {delay: 10s, failure_action: rollback}}}
  timeline: [{at: 20s, update: web, image: "web:2", x-sim: {run: 2s, exit: 1}}]
replaced-task-stays-pending:
  kind: outdated-task-pending
  web: {deploy: {resources: {reservations: {cpus: "1000"}}}}
  timeline: [{at: 20s, update: web, deploy: {resources: {reservations: {cpus: "1"}}}}]
host-port-keeps-its-target:
  kind: wrong-ports
  web: {}
  timeline:
    - {at: 10s, update: web, ports: [{target: 80, mode: host}]}
    - {at: 30s, update: web, ports: [{target: 81, mode: host}]}
ingress-address-is-kept:
  kind: virtual-ip-leaked
  web: {}
  timeline:
    - {at: 10s, update: web, ports: ["80"]}
    - {at: 30s, update: web, ports: [{target: 81, mode: host}]}
unassigned-tasks-are-not-reaped:
  kind: task-not-deleted
  web: {deploy: {resources: {reservations: {cpus: "1000"}}}}
  timeline: [{at: 20s, remove: web}]

# Bugs of the kinds that random mutants showed to be hard to find.
preferences-ignored:
  kind: placed-on-crowded-node
  cluster: &zones {managers: 1, workers: 2, nodes: {w1: {labels: {zone: a}}}}
  web: {deploy: {replicas: 6, placement: &by-zone {preferences: [{spread: node.labels.zone}]}}}
zones-forget-their-tasks:
  kind: placed-on-crowded-node
  cluster: *zones
  web: {deploy: {replicas: 4, placement: *by-zone}}
  timeline: [{at: 20s, scale: web, replicas: 8}]
batch-stays-on-one-node:
  kind: placed-on-crowded-node
  web: {deploy: {replicas: 3}}
generic-resource-not-held: &gpus
  kind: placed-on-full-node
  cluster: {managers: 1, defaults: {generic_resources: [gpu=a, gpu=b]}}
  web: {deploy: {replicas: 2, resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]}}}}
generic-resource-shared: *gpus
new-leader-forgets-pending-tasks:
  kind: task-not-scheduled
  cluster: {managers: 3}
  web: &too-large {deploy: {resources: {reservations: {cpus: "1000"}}}}
  timeline: [{at: 30s, crash: leader, for: 30s}]
scheduler-keeps-a-removed-node:
  kind: wrong-node-record
  timeline: [&remove-w1 {at: 10s, remove_node: w1, force: true}]
removed-node-is-counted:
  kind: wrong-node-count
  web: *too-large
  timeline: [*remove-w1, {at: 40s, scale: web, replicas: 2}]
removed-node-gets-a-task:
  kind: created-for-unavailable-node
  web: {deploy: {mode: global}}
  timeline: [*remove-w1, &new-image {at: 30s, update: web, image: "web:2"}]
global-task-ignores-a-drain:
  kind: task-not-moved
  web: {deploy: {mode: global}}
  timeline: &brief-drain [{at: 10s, drain: w1}, {at: 100s, activate: w1}]
allocator-forgets-new-tasks:
  kind: task-not-allocated
  networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}
  web: {networks: [net], deploy: {replicas: 6, restart_policy: {condition: none}}}
  timeline: [{at: 10s, remove: web}]
slower-settings-ignored:
  kind: update-not-cancelled
  web: {deploy: {replicas: 3, update_config: {delay: 10s}}}
  timeline: [*new-image, {at: 44s, update: web, deploy: {replicas: 4, update_config: {delay: 30s}}}]
faster-settings-ignored:
  kind: update-too-slow
  web: {deploy: {replicas: 3, update_config: {delay: 30s}}}
  timeline: [*new-image, {at: 40s, update: web, deploy: {update_config: {delay: 1s}}}]
parallelism-is-always-one:
  kind: update-too-slow
  web: {deploy: {replicas: 4, update_config: {parallelism: 2}}, x-sim: {stop: 5s}}
  timeline: [*new-image]
monitor-is-not-extended:
  kind: update-not-monitored
  web: {deploy: {update_config: {delay: 10s, monitor: 5s}}}
  timeline: [*new-image]
monitor-lasts-twice:
  kind: update-too-slow
  web: {}
  timeline: [*new-image]
end-of-old-task-missed:
  kind: started-too-late
  web: {}
  timeline: [*new-image]
restart-waits-for-a-dead-node:
  kind: started-too-late
  web: {deploy: {replicas: 3}}
  timeline: [{at: 10s, crash: w1, for: 100s}]
history-ignores-attempts:
  kind: history-too-short
  web: {deploy: {restart_policy: {max_attempts: 3}}}
  timeline: &kill [{at: 10s, kill: web}]
config-is-sent-only-once:
  kind: config-missing
  cluster: {managers: 1}
  configs: {settings: {external: true}}
  web: {configs: [settings]}
  timeline: [{at: 10s, scale: web, replicas: 0}, {at: 30s, scale: web, replicas: 1}, {at: 50s, remove: web}]
secrets-need-a-new-session:
  kind: secret-missing
  secrets: {key: {external: true}}
  web: {secrets: [key]}
  timeline: [{at: 50s, remove: web}]
health-check-not-awaited:
  kind: wrong-task-status
  web: {x-sim: {health: 5s}}
failure-counts-as-success: {kind: wrong-task-status, web: {}, timeline: *kill}
shutdown-leaves-the-container: {kind: wrong-task-status, web: {}, timeline: [*new-image]}
agent-starts-ready-tasks: {kind: started-too-soon, web: {}, timeline: *kill}
assignments-come-late: {kind: agent-too-slow, web: {}}
agent-stops-late: {kind: agent-too-slow, web: {deploy: {mode: global}}, timeline: *brief-drain}
exit-is-reported-late: {kind: agent-too-slow, web: {}, timeline: *kill}
volume-release-is-lost: &volume
  kind: agent-too-slow
  cluster: {managers: 1, defaults: {plugins: ["csi:ebs"]}}
  volumes: {data: {external: true}}
  web: {volumes: [{type: cluster, source: data, target: /data}]}
  timeline: [{at: 0s, create_volume: data, driver: ebs}, {at: 30s, remove: web}]
reports-end-the-session: {<<: *volume, kind: session-lost}
new-heartbeat-period-ignored:
  kind: heartbeat-period-ignored
  timeline: [{at: 10s, update_swarm: default, dispatcher_heartbeat: 20s}, {at: 60s, crash: w1, for: 80s}]
scale-down-skips-the-update:
  kind: update-too-slow
  web: {deploy: {replicas: 3}}
  timeline: [{<<: *new-image, deploy: {replicas: 2}}, {at: 60s, scale: web, replicas: 3}]
valid-mount-is-rejected: {kind: task-not-running, web: {volumes: ["/data:/data"]}}
last-generic-resource-is-unused: {<<: *gpus, kind: task-not-scheduled}
batch-ignores-taken-volume:
  <<: *volume
  kind: placed-without-volume
  cluster: {managers: 1, workers: 1, defaults: {plugins: ["csi:ebs"]}}
  web: {volumes: [{type: cluster, source: data, target: /data}], deploy: {replicas: 2}}
refusal-gives-no-reason: {kind: wrong-node-count, web: {deploy: {replicas: 4, placement: {max_replicas_per_node: 1}}}}
job-keeps-its-earlier-run:
  kind: task-outlives-job-run
  web: {deploy: {mode: global-job}, x-sim: {run: 60s}}
  timeline: [*new-image]
orphaning-writes-nothing:
  kind: task-not-orphaned
  web: {deploy: {replicas: 3}}
  timeline: [{at: 10s, crash: w1, for: 25h}]
