services:
  db:
    image: postgres:16
    environment: {POSTGRES_PASSWORD: x}
    volumes: [data:/var/lib/postgresql/data]
  latest:
    image: postgres
    environment: {POSTGRES_PASSWORD: x}
    volumes: [latest:/var/lib/postgresql]
  mq:
    image: rabbitmq
    hostname: mq
    volumes: [mq:/var/lib/rabbitmq]
volumes: {data: {}, latest: {}, mq: {}}
