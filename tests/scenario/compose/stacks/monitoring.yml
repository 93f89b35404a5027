# Metrics of every node: global exporters with binds of the host, configs in both forms, two anchors.
version: "3.8"

x-logging: &logging
  logging:
    driver: json-file
    options:
      max-size: "10m"
      max-file: 3

x-small: &small
  limits:
    memory: 128M
  reservations:
    memory: 64M

services:
  collector:
    <<: *logging
    image: prom/prometheus:${PROMETHEUS_VERSION:-v2.53.0}
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=${RETENTION:-24h}
    networks:
      - monitor
    configs:
      - source: collector
        target: /etc/prometheus/prometheus.yml
      - source: rules
        target: /etc/prometheus/rules.yml
        mode: 0440
    volumes:
      - metrics:/prometheus
    deploy:
      replicas: 1
      placement:
        constraints:
          - node.role == manager
      resources:
        limits:
          memory: 2048M
        reservations:
          memory: 128M

  charts:
    <<: *logging
    image: grafana/grafana:11.1.0
    hostname: "{{.Node.Hostname}}"
    environment:
      - GF_SECURITY_ADMIN_USER=${ADMIN_USER:-admin}
      - GF_SECURITY_ADMIN_PASSWORD__FILE=/run/secrets/charts_password
      - GF_USERS_ALLOW_SIGN_UP=false
    secrets:
      - charts_password
    networks: [monitor, public]
    ports:
      - target: 3000
        published: 3000
        mode: ingress
    volumes:
      - charts:/var/lib/grafana
    healthcheck:
      test: ["CMD", "wget", "-q", "--spider", "http://localhost:3000/healthz"]
      interval: 30s
      timeout: 5s
      retries: 3
      start_period: 1m
    deploy:
      mode: replicated
      replicas: 1
      placement:
        constraints: [node.labels.disk == ssd]
      resources: *small

  alerts:
    <<: *logging
    image: prom/alertmanager
    command: --config.file=/etc/alerts/config.yml --storage.path=/alerts
    networks:
      - monitor
    configs:
      - alerts
    volumes:
      - alerts:/alerts
    deploy:
      replicas: 1
      resources: *small

  node-metrics:
    <<: *logging
    image: prom/node-exporter:v1.8.1
    environment:
      - NODE_ID={{.Node.ID}}
    command: ["--path.procfs=/host/proc", "--path.sysfs=/host/sys", "--collector.filesystem.ignored-mount-points=^/(sys|proc)($$|/)"]
    networks: [monitor]
    volumes:
      - /proc:/host/proc:ro
      - /sys:/host/sys:ro
      - /:/rootfs:ro
      - type: bind
        source: /etc/hostname
        target: /etc/nodename
        read_only: true
    deploy:
      mode: global
      resources: *small

  container-metrics:
    <<: *logging
    image: gcr.io/cadvisor/cadvisor:v0.49.1
    command: -logtostderr -docker_only
    networks: [monitor]
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
      - /:/rootfs:ro
      - /var/run:/var/run
      - /sys:/sys:ro
      - /var/lib/docker/:/var/lib/docker:ro
    ports:
      - target: 8080
        published: 8081
        protocol: tcp
        mode: host
    deploy:
      mode: global
      endpoint_mode: dnsrr
      placement:
        constraints:
          - node.platform.os == linux
      resources:
        limits: {cpus: "0.50", memory: 256M}

networks:
  monitor:
    driver: overlay
    attachable: true
    driver_opts:
      encrypted: "true"
  public:
    external: true
    name: traefik-public

volumes:
  metrics: {}
  charts: {}
  alerts: {}

configs:
  collector:
    file: ./files/collector.yml
  rules:
    name: rules-${RULES_VERSION:-1}
    file: ./files/rules.yml
  alerts:
    file: files/alerts.yml

secrets:
  charts_password:
    external: true
