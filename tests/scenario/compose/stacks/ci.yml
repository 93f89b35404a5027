# Builds: variables from files, logging shared by an anchor, updates that roll back.
version: "3.9"
x-defaults: &defaults
  logging: {driver: gelf, options: {gelf-address: "udp://10.0.0.9:12201", tag: "{{.Name}}"}}
  networks: [ci]
x-update: &update
  parallelism: 1
  delay: 1m
  order: start-first
  failure_action: rollback
services:
  forge:
    <<: *defaults
    image: ${REGISTRY:-registry.example.com:5000}/forge:${FORGE_TAG:?set the tag of the forge}
    hostname: forge
    env_file: [./files/common.env, ./files/forge.env]
    environment: {ROOT_URL: "https://${FORGE_HOST:-forge.example.com}/", SECRET_KEY: }
    ports: ["2222:22", "3000"]
    volumes: ["forge:/data", "/etc/timezone:/etc/timezone:ro", "/etc/localtime:/etc/localtime:ro"]
    secrets: [{source: forge-key, target: /data/ssh/key, mode: 0400}]
    deploy: {update_config: *update, rollback_config: {parallelism: 1, delay: 10s, order: stop-first}}
  forge-db:
    <<: *defaults
    image: postgres:16
    env_file: ./files/common.env
    environment: {POSTGRES_DB: forge}
    volumes: ["forge-db:/var/lib/postgresql/data"]
    deploy: {placement: {constraints: ["node.labels.db == true", "node.role != manager"]}}
  runner:
    <<: *defaults
    image: example/runner:${RUNNER_TAG:-stable}
    env_file: ./files/common.env
    volumes: ["/var/run/docker.sock:/var/run/docker.sock"]
    stop_signal: SIGQUIT
    stop_grace_period: 30m
    working_dir: /builds
    deploy:
      mode: global
      update_config: {parallelism: 0}
      placement: {constraints: ["node.labels.builder == true"]}
      resources: {limits: {cpus: "2", memory: 4gb, pids: 500}}
  runner-cache:
    <<: *defaults
    image: minio/minio
    command: server /data --console-address ":9001"
    volumes: ["cache:/data"]
    ports: ["9001:9001"]
    deploy: {restart_policy: {condition: any}}
  registry:
    <<: *defaults
    image: registry:2
    ports: ["5000:5000"]
    configs: [{source: registry, target: /etc/docker/registry/config.yml}]
    volumes: ["registry:/var/lib/registry"]
    deploy: {replicas: 1, placement: {constraints: [node.role == manager]}}
  mail:
    <<: *defaults
    image: example/smtp-relay
    tty: true
    stdin_open: true
    deploy: {replicas: 1, update_config: {}}
  janitor:
    <<: *defaults
    image: docker:27-cli
    entrypoint: [sh, -c]
    command: ["while true; do docker system prune -f; sleep 3600; done"]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock"]
    deploy: {mode: global, restart_policy: {condition: none}}
networks: {ci: {driver: overlay, labels: {purpose: builds}}}
volumes: {forge: , forge-db: , cache: , registry: {labels: [keep=yes]}}
secrets: {forge-key: {file: ./files/forge-key.txt, labels: {rotate: yearly}}}
configs: {registry: {file: ./files/registry.yml}}
