# Brokers with a place of their own each, clients around them; ports of the host, spread over zones.
version: "3.8"
x-broker: &broker
  image: example/broker:3.7
  networks: [events]
  stop_grace_period: 2m
  x-sim: {start: 4s..9s, stop: 1s..20s}
services:
  broker-1:
    <<: *broker
    environment: [BROKER_ID=1, "LISTENERS=PLAINTEXT://:9092"]
    ports: [{target: 9092, published: 19092, mode: host}]
    volumes: ["broker-1:/var/lib/broker"]
    deploy: {placement: {constraints: ["node.labels.broker == 1"]}}
  broker-2:
    <<: *broker
    environment: [BROKER_ID=2, "LISTENERS=PLAINTEXT://:9092"]
    ports: [{target: 9092, published: 29092, mode: host}]
    volumes: ["broker-2:/var/lib/broker"]
    deploy: {placement: {constraints: ["node.labels.broker == 2"]}}
  broker-3:
    <<: *broker
    environment: [BROKER_ID=3, "LISTENERS=PLAINTEXT://:9092"]
    ports: [{target: 9092, published: 39092, mode: host}]
    volumes: ["broker-3:/var/lib/broker"]
    deploy: {placement: {constraints: ["node.labels.broker == 3"]}}
  registry:
    image: example/schema-registry:7.6
    environment: {BROKERS: "broker-1:9092,broker-2:9092,broker-3:9092", PORT: 8081}
    networks: [events]
    deploy: {replicas: 2}
  gateway:
    image: example/event-gateway
    networks: [events]
    ports: ["8082:8082"]
    deploy:
      replicas: 6
      placement:
        preferences: [{spread: node.labels.zone}]
        max_replicas_per_node: 2
      update_config: {parallelism: 2, delay: 15s, monitor: 30s, max_failure_ratio: 0.2, failure_action: pause}
      rollback_config: {parallelism: 0, order: stop-first}
  writer:
    image: example/event-writer
    networks: [events]
    read_only: true
    tmpfs: /tmp
    volumes: [{type: tmpfs, target: /scratch, tmpfs: {size: 67108864}}]
    deploy: {replicas: 3, restart_policy: {condition: on-failure}}
  reader:
    image: example/event-reader
    networks: [events]
    init: true
    deploy: {replicas: 3}
  mirror:
    image: example/event-mirror
    networks: [events, outside]
    dns: [10.0.0.2, 10.0.0.3]
    extra_hosts: ["far-1:192.0.2.10", "far-2:192.0.2.11"]
    cap_add: [NET_ADMIN]
    sysctls: {net.core.somaxconn: 1024}
    deploy: {replicas: 1}
  console:
    image: example/event-console:1
    networks: [events]
    labels: {com.example.team: events}
    deploy: {labels: {com.example.public: "no"}}
networks:
  events: {attachable: false, internal: true}
  outside: {external: {name: corporate}}
volumes: {broker-1: {}, broker-2: {}, broker-3: {}}
