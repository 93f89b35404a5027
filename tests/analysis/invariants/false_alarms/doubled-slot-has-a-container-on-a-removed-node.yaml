cluster: {managers: 3, workers: 2, network: {latency: 100ms}, nodes: {m1: {labels: {zone: b, rack: '2'}, engine_labels: &id002 {row: '2'}, generic_resources: &id001 [extra-gpu=3, extra-ssd=1]}, m2: {labels: {rack: '2'}, generic_resources: [extra-gpu=a, extra-gpu=b, extra-gpu=c], plugins: &id003 ['csi:extra-storage', 'volume:extra-plugin', 'log:extra-plugin']}, m3: {labels: {rack: '1'}, engine_labels: {row: '1'}, generic_resources: *id001, platform: linux/aarch64}, w1: {labels: {zone: a}, generic_resources: *id001}, w2: {labels: {zone: b, rack: '2'}, engine_labels: *id002, generic_resources: *id001, plugins: *id003, platform: linux/aarch64}}, defaults: {plugins: ['csi:extra-storage']}, images: {'extra-arm:1': linux/arm64}}
networks: {net: {}, extra-net: {}, extra4-host: {external: true, name: host}, extra4-first: &id001 {ipam: {config: [{subnet: 'fd00:1::/120'}]}}, extra4-second: *id001, extra4-broken: {driver_opts: {com.docker.network.driver.overlay.vxlanid_list: '20000000'}}}
services:
  web: {image: 'web:1', deploy: {replicas: 4}}
  agent: {image: 'agent:1', networks: [net], deploy: {mode: global}}
  probe: {image: 'probe:1', deploy: {mode: global}}
  extra1: {image: 'extra1:1', deploy: {replicas: 3, update_config: {order: start-first, failure_action: rollback, delay: 6s}, rollback_config: {order: start-first}}, x-sim: {start: 1s..4s}}
  extra2: {image: 'extra2:1', deploy: {replicas: 2, resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: extra-gpu, value: 2}}]}}}}
  extra2-rival: {image: 'extra2-rival:1', deploy: {replicas: 2, resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: extra-gpu, value: 1}}]}}}}
  extra3: {image: 'extra3:1', deploy: {replicas: 1, update_config: {parallelism: 0, failure_action: continue}, restart_policy: {max_attempts: 2}}, x-sim: {missing: {m2: /missing}}}
  extra4-host: {image: 'extra4-host:1', deploy: {replicas: 1}, networks: [extra4-host]}
  extra4: {image: 'extra4:1', deploy: {replicas: 1, endpoint_mode: dnsrr}, networks: [extra4-second], ports: []}
  extra5-replicated: {image: 'extra5-replicated:1', deploy: {mode: replicated, restart_policy: {max_attempts: 2}}, networks: [extra-net], x-sim: {run: 5s}}
  extra5-replicated-job: {image: 'extra5-replicated-job:1', deploy: {resources: {reservations: {memory: 5G}}, mode: replicated-job, restart_policy: {max_attempts: 2}}, networks: [extra-net], x-sim: {run: 5s}}
  extra5-global-job: {image: 'extra5-global-job:1', deploy: {mode: global-job, restart_policy: {max_attempts: 2}}, networks: [extra-net], x-sim: {run: 5s}}
  extra6-global: {image: 'extra6-global:1', deploy: {mode: global, placement: {constraints: [node.labels.zone == a]}}}
  extra6: {image: 'extra6:1', deploy: {placement: {preferences: [{spread: node.labels.zone}]}, mode: global, update_config: {parallelism: 0, failure_action: continue, order: stop-first}}, logging: {driver: extra-plugin}}
timeline:
  - {at: 14018ms, update_swarm: default, snapshot_interval: 20, log_entries_for_slow_followers: 0}
  - {at: 14040ms, update: extra1, image: 'extra:35'}
  - {at: 14070ms, update: extra3, volumes: [{type: bind, source: /missing, target: /data}]}
  - {at: 14180ms, update: extra1, deploy: {update_config: {failure_action: rollback}}}
  - {at: 14196ms, remove_network: extra4-first}
  - {at: 14202ms, update: extra1, image: 'extra:32'}
  - {at: 14548ms, update: extra6, force: true}
  - {at: 14638ms, update: extra2, image: 'extra:22'}
  - {at: 16445ms, create: extra5-replicated}
  - {at: 19238ms, create_network: extra5-replicated}
  - {at: 19274ms, remove: extra5-replicated}
  - {at: 19295ms, remove_network: extra5-replicated}
  - {at: 19379ms, remove: extra5-replicated}
  - {at: 19400ms, remove_network: extra5-replicated}
  - {at: 19549ms, stop_engine: leader, for: 3644ms}
  - {at: 58562ms, kill: extra2}
  - {at: 58601ms, update: extra3, volumes: [{type: volume, target: data}]}
  - {at: 58616ms, remove_network: extra4-broken}
  - {at: 58650ms, create: extra5-replicated-job}
  - {at: 58663ms, create_network: extra5-replicated-job}
  - {at: 58672ms, rotate_ca: default}
  - {at: 58736ms, rollback: extra1}
  - {at: 59375ms, remove: extra5-replicated-job}
  - {at: 60304ms, update: extra6, image: 'extra-arm:1'}
  - {at: 60608ms, remove_network: extra5-replicated-job}
  - {at: 60639ms, remove: extra5-replicated-job}
  - {at: 61089ms, update: extra1, deploy: {update_config: {order: start-first}}}
  - {at: 63012ms, remove_network: extra5-replicated-job}
  - {at: 72556ms, kill: extra4-host}
  - {at: 72573ms, update: extra3, volumes: [{type: volume, source: extra-path, target: /data}]}
  - {at: 72580ms, remove_node: w1, force: true}
  - {at: 72583ms, label: [m1, m2, m3, w1, w2], labels: {extra2: a}}
  - {at: 72614ms, kill: extra1}
  - {at: 72742ms, label: m2, labels: {zone: b}}
  - {at: 74007ms, create: extra5-global-job}
  - {at: 74017ms, create_network: extra5-global-job}
  - {at: 74076ms, remove: extra5-global-job}
  - {at: 74830ms, remove_network: extra5-global-job}
  - {at: 75627ms, remove: extra5-global-job}
  - {at: 77402ms, remove_network: extra5-global-job}
  - {at: 86560ms, create_volume: extra5, driver: extra-storage}
  - {at: 86565ms, remove_volume: extra5, force: true}
  - {at: 86627ms, update: extra4-host, image: 'extra:31'}
  - {at: 86815ms, rollback: extra3}
  - {at: 87165ms, kill: extra2}
  - {at: 87343ms, rollback: extra6}
  - {at: 100556ms, create_network: extra4-broken}
  - {at: 100575ms, update: extra6, deploy: {placement: {constraints: [node.labels.zone == a]}}}
  - {at: 101134ms, update: extra3, force: true}
  - {at: 103016ms, update: extra2, force: true}
  - {at: 200304ms, create: probe}
seed: 2011
secrets: {extra-key: {driver: extra-vault}}
volumes: {extra-path: {name: /data}, extra6-data: {driver: extra-plugin}}
checks: invariants
