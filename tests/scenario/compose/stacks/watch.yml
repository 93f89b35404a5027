# Eyes on every node; tabs before comments, as editors leave them; a config that nodes expand.
version: "3.8"
services:
  eye:
    image: example/eye:1	# one for each node
    hostname: "{{.Node.Hostname}}"
    user: "65534:65534"
    init: true
    read_only: true
    tmpfs: [/run, /tmp]
    pid: host
    volumes: ["/:/host:ro,rslave", "/var/run/docker.sock:/var/run/docker.sock:ro,z"]
    configs: [{source: eye, target: /etc/eye.toml, uid: "65534", mode: 0440}]
    deploy: {mode: global, resources: {limits: {cpus: "0.25", memory: 64M}, reservations: {memory: 32M}}}
  store:
    image: example/store:2
    command: >
      store serve
      --retention=${RETENTION-15d}
      --match='{job=~"eye|store"}'
    secrets:	# read by the entrypoint
      - source: token
        target: /run/token
        mode: 0400
    healthcheck: {test: ["CMD-SHELL", "wget -q -O- localhost:9090/ready || exit 1"], interval: 10s, retries: 2}
    volumes: ["data:/data"]
    deploy:
      placement: {constraints: ["node.labels.disk==ssd"]}
      rollback_config: {parallelism: 0, monitor: 10s}
      update_config: {order: start-first, max_failure_ratio: 0.3}
  board:
    image: example/board:${BOARD_VERSION:?which board}
    ports: [3000:3000]
    environment: {ROOT_URL: "https://${HOST}/board", ANONYMOUS: yes, WORKERS: 4, LEVEL: }
    deploy: {replicas: 2}
  alerts:
    image: example/alerts
    entrypoint: ["/bin/alerts", "--cluster.peer=tasks.alerts:9094"]
    logging: {driver: json-file, options: {max-size: 5m, max-file: 2}}
    deploy: {replicas: 3, restart_policy: {condition: on-failure, delay: 3s, max_attempts: 5, window: 1m}}
configs:
  eye: {file: ./files/eye.toml, name: "eye-${EYE_VERSION:-1}", template_driver: golang}
secrets:
  token: {external: {name: store_token}}
volumes: {data: {driver: local, name: "store-data"}}
