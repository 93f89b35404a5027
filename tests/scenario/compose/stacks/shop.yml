# Thirty-four services of a shop: two anchors, two networks for most, a database for each part.
version: "3.8"

x-app: &app
  networks: [inside]
  environment: &app-env
    LOG_LEVEL: ${LOG_LEVEL:-info}
    TRACING: "on"
  deploy: &app-deploy
    replicas: 2
    restart_policy: {condition: any, delay: 5s, window: 60s}
    update_config: {parallelism: 1, delay: 10s, order: start-first, failure_action: rollback}
    resources: {limits: {cpus: "0.50", memory: 256M}, reservations: {memory: 128M}}

x-database: &database
  image: postgres:16-alpine
  networks: [inside]
  secrets: [database-password]
  environment: {POSTGRES_PASSWORD_FILE: /run/secrets/database-password}
  deploy:
    endpoint_mode: dnsrr
    placement: {constraints: [node.labels.storage == true], max_replicas_per_node: 1}
    restart_policy: {condition: on-failure}

services:
  entry:
    image: nginx:1.27
    ports: ["80:80", "443:443"]
    networks: [outside, inside]
    configs: [{source: entry, target: /etc/nginx/nginx.conf}]
    deploy: {mode: global, placement: {constraints: [node.role == worker]}}
  shopfront:
    <<: *app
    image: example/shopfront:${SHOP_TAG:-42}
    networks: [outside, inside]
    ports: ["8080:8080"]
    deploy: {<<: *app-deploy, replicas: 4}
  catalog-api:
    <<: *app
    image: example/catalog-api:${SHOP_TAG:-42}
    environment: {<<: *app-env, DATABASE: catalog-db}
  catalog-worker:
    <<: *app
    image: example/catalog-worker:${SHOP_TAG:-42}
    command: run worker --queues "default, mail"
  catalog-search:
    <<: *app
    image: example/catalog-search:${SHOP_TAG:-42}
  catalog-images:
    <<: *app
    image: example/catalog-images:${SHOP_TAG:-42}
  catalog-db:
    <<: *database
    volumes: ["catalog:/var/lib/postgresql/data"]
  orders-api:
    <<: *app
    image: example/orders-api:${SHOP_TAG:-42}
    environment: {<<: *app-env, DATABASE: orders-db}
  orders-worker:
    <<: *app
    image: example/orders-worker:${SHOP_TAG:-42}
    command: run worker --queues "default, mail"
  orders-events:
    <<: *app
    image: example/orders-events:${SHOP_TAG:-42}
  orders-archive:
    <<: *app
    image: example/orders-archive:${SHOP_TAG:-42}
  orders-db:
    <<: *database
    volumes: ["orders:/var/lib/postgresql/data"]
  payments-api:
    <<: *app
    image: example/payments-api:${SHOP_TAG:-42}
    environment: {<<: *app-env, DATABASE: payments-db}
  payments-worker:
    <<: *app
    image: example/payments-worker:${SHOP_TAG:-42}
    command: run worker --queues "default, mail"
  payments-ledger:
    <<: *app
    image: example/payments-ledger:${SHOP_TAG:-42}
  payments-fraud:
    <<: *app
    image: example/payments-fraud:${SHOP_TAG:-42}
  payments-db:
    <<: *database
    volumes: ["payments:/var/lib/postgresql/data"]
  accounts-api:
    <<: *app
    image: example/accounts-api:${SHOP_TAG:-42}
    environment: {<<: *app-env, DATABASE: accounts-db}
  accounts-worker:
    <<: *app
    image: example/accounts-worker:${SHOP_TAG:-42}
    command: run worker --queues "default, mail"
  accounts-sessions:
    <<: *app
    image: example/accounts-sessions:${SHOP_TAG:-42}
  accounts-audit:
    <<: *app
    image: example/accounts-audit:${SHOP_TAG:-42}
  accounts-db:
    <<: *database
    volumes: ["accounts:/var/lib/postgresql/data"]
  shipping-api:
    <<: *app
    image: example/shipping-api:${SHOP_TAG:-42}
    environment: {<<: *app-env, DATABASE: shipping-db}
  shipping-worker:
    <<: *app
    image: example/shipping-worker:${SHOP_TAG:-42}
    command: run worker --queues "default, mail"
  shipping-labels:
    <<: *app
    image: example/shipping-labels:${SHOP_TAG:-42}
  shipping-tracking:
    <<: *app
    image: example/shipping-tracking:${SHOP_TAG:-42}
  shipping-db:
    <<: *database
    volumes: ["shipping:/var/lib/postgresql/data"]
  support-api:
    <<: *app
    image: example/support-api:${SHOP_TAG:-42}
    environment: {<<: *app-env, DATABASE: support-db}
  support-worker:
    <<: *app
    image: example/support-worker:${SHOP_TAG:-42}
    command: run worker --queues "default, mail"
  support-chat:
    <<: *app
    image: example/support-chat:${SHOP_TAG:-42}
  support-db:
    <<: *database
    volumes: ["support:/var/lib/postgresql/data"]
  queue:
    image: rabbitmq:3.13-management
    hostname: queue
    networks: [inside]
    volumes: ["queue:/var/lib/rabbitmq"]
  cache:
    image: redis:7-alpine
    networks: [inside]
    command: [redis-server, --appendonly, "yes"]
    deploy: {replicas: 1}
  mailer:
    <<: *app
    image: example/mailer:${SHOP_TAG:-42}
    deploy: {<<: *app-deploy, replicas: 1}

networks:
  outside: {driver: overlay}
  inside: {driver: overlay, internal: true}

volumes: {catalog: , orders: , payments: , accounts: , shipping: , support: , queue: }

secrets:
  database-password: {file: ./files/database-password.txt}

configs:
  entry: {file: ./files/entry.conf}
