# Laid over shop.yml with a second -c: a test installation.
version: "3.8"
services:
  entry:
    ports: ["8443:443", "80:8000"]
  shopfront:
    image: example/shopfront:next
    environment: {LOG_LEVEL: debug, FEATURES: all}
    deploy: {replicas: 1, labels: {stage: test}}
  catalog-db:
    volumes: ["scratch:/var/lib/postgresql/data", "./files:/docker-entrypoint-initdb.d:ro"]
    deploy: {placement: {constraints: [node.hostname == test-1]}}
  probe:
    image: example/probe
    networks: [inside]
networks:
  inside: {driver: overlay, attachable: true}
volumes: {scratch: }
