# Ten services with most of the mistakes that `survive` detects.
version: "3.8"
services:
  proxy:
    image: traefik:v3
    ports: [{target: 80, published: 80, mode: host}]
    deploy: {mode: global, placement: {constraints: [node.role == manager]}}
  web:
    image: web:1
    healthcheck: {test: [CMD, probe], interval: 5s}
    deploy: {replicas: 3, update_config: {order: start-first}}
  api:
    image: api:1
    deploy: {replicas: 2, update_config: {parallelism: 0}}
    x-sim: {stop: 20s}
  worker:
    image: worker:1
    deploy: {replicas: 2, restart_policy: {condition: on-failure, max_attempts: 3}}
  cache:
    image: redis:7
    volumes: ["cache:/data"]
  db:
    image: postgres:16
    volumes: ["pg:/var/lib/postgresql/data"]
    deploy: {placement: {constraints: [node.labels.db == true]}, update_config: {order: start-first}}
  search:
    image: es:8
    volumes: ["es:/data"]
    x-sim: {listen: 20s}
  admin:
    image: admin:1
  migrate:
    image: api:1
    deploy: {restart_policy: {condition: none}}
  logs:
    image: logs:1
    deploy: {mode: global}
volumes: {cache: {}, pg: {}, es: {}}
