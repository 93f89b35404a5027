# A message log with its coordinators: anchors that are merged into one another, one service a node on host ports.
version: "3.9"

x-coordinator: &coordinator
  image: example/coordinator:${COORDINATOR_VERSION:-3.8}
  networks: [relay]
  stop_grace_period: 45s
  environment: &ensemble
    ENSEMBLE: "one=c1:2888,two=c2:2888,three=c3:2888"
    PURGE_HOURS: 24
    STRICT: "false"
  deploy: &once
    replicas: 1
    endpoint_mode: dnsrr
    restart_policy: {condition: any, delay: 2s}
    placement: &near {constraints: ["node.role != manager"], preferences: [{spread: node.labels.rack}]}

services:
  c1:
    <<: *coordinator
    hostname: c1
    environment: {<<: *ensemble, MY_ID: 1}
  c2:
    <<: *coordinator
    hostname: c2
    environment: {<<: *ensemble, MY_ID: 2}
  c3:
    <<: *coordinator
    hostname: c3
    environment: {<<: *ensemble, MY_ID: 3, STRICT: "true"}
    deploy:
      <<: *once
      placement: {<<: *near, max_replicas_per_node: 1}

  broker:
    image: example/broker:2.13
    hostname: "broker-{{.Node.Hostname}}"
    ports:
      - {target: 9094, published: 9094, protocol: tcp, mode: host}
    environment:
      - BROKER_ID={{.Node.ID}}
      - ADVERTISED=OUTSIDE://_{HOSTNAME_COMMAND}:9094
      - "HEAP=$${HEAP_OPTS:--Xmx1g}"
      - LISTENERS
    networks: {relay: {aliases: [log, log.internal]}}
    volumes: [{type: volume, source: log, target: /var/lib/log, volume: {nocopy: true}}]
    ulimits: {nofile: {soft: 65536, hard: 131072}, memlock: -1}
    deploy: {mode: global, update_config: {parallelism: 1, delay: 5s, order: stop-first, failure_action: rollback}}

  console:
    image: registry.example.com:5000/tools/console@sha256:5f0c7c8a1c0a3b6b0c7d6e9f8a7b6c5d4e3f2a1b0c9d8e7f6a5b4c3d2e1f0a9b
    ports: ["127.0.0.1:9000:9000", "9001-9002:9001-9002/tcp"]
    networks: [relay, default]
    depends_on: [broker, c1]
    extra_hosts: ["archive=10.1.2.3", "six:[fd00::1]"]
    dns: 10.1.0.2
    sysctls: [net.core.somaxconn=1024]
    cap_drop: [ALL]
    cap_add: [net_bind_service]
    deploy: {labels: ["proxy.rule=Host(`console.example.com`) && Path(`/`)"]}

networks:
  relay: {driver: overlay, attachable: true, ipam: {driver: default, config: [{subnet: 10.77.0.0/24}]}}
volumes:
  log: {driver_opts: {type: none, o: bind, device: "/srv/log"}}
