# A stack modeled on the voting app. Deploy it with `docker stack deploy -c voting-app.yml vote`.
version: "3.8"

x-logging: &logging
  driver: json-file
  options: {max-size: "10m", max-file: "3"}

services:
  redis:
    image: redis:7-alpine
    networks: [frontend]
    logging: *logging
    deploy:
      replicas: 1
      restart_policy: {condition: on-failure}

  db:
    image: postgres:16
    environment:
      POSTGRES_USER: postgres
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    volumes:
      - db-data:/var/lib/postgresql/data
    networks:
      backend:
        aliases: [database]
    secrets:
      - source: db_password
        target: db_password
        mode: 0440
    deploy:
      placement:
        constraints: [node.role == manager]
      resources:
        reservations: {memory: 512M}

  vote:
    image: example/vote:${TAG:-1.0}
    ports: ["5000:80"]
    networks: [frontend]
    depends_on: [redis]
    logging: *logging
    deploy:
      replicas: 4
      update_config: {parallelism: 2, delay: 5s, order: start-first}
      restart_policy: {condition: any, delay: 2s}
      resources:
        limits: {cpus: "0.50", memory: 128M}

  result:
    image: example/result:${TAG:-1.0}
    ports:
      - target: 80
        published: 5001
        protocol: tcp
        mode: ingress
    networks: [backend]
    depends_on: [db]
    deploy:
      replicas: 2
      update_config: {parallelism: 1, delay: 5s}

  worker:
    image: example/worker:${TAG:-1.0}
    networks: [frontend, backend]
    deploy:
      mode: replicated
      replicas: 2
      labels: {app: vote}
      restart_policy: {condition: on-failure, delay: 5s, max_attempts: 3, window: 120s}
      placement:
        constraints: [node.role == worker]
        preferences: [{spread: node.labels.zone}]

  visualizer:
    image: example/visualizer
    ports: ["8080:8080"]
    stop_grace_period: 1m30s
    volumes: ["/var/run/docker.sock:/var/run/docker.sock"]
    networks: [frontend]
    deploy:
      mode: global
      placement:
        constraints: [node.role == manager]

networks:
  frontend:
  backend:
    driver: overlay
    driver_opts: {encrypted: ""}

volumes:
  db-data:

secrets:
  db_password:
    file: ./db_password.txt
