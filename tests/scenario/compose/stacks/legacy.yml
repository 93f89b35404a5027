# A file that began as one for docker-compose: much is ignored, with a word or without.
version: "3"
services:
  web:
    build: ./web
    image: example/legacy-web
    container_name: web
    restart: always
    links: [app]
    ports: ["80:80", "443:443"]
  app:
    build: {context: ./app, args: [A=1]}
    image: example/legacy-app
    container_name: app
    restart: unless-stopped
    depends_on: [db, cache]
    expose: ["8000"]
    environment: [DEBUG=0, SECRET_KEY]
    volumes: ["./app:/app", "static:/static"]
    command: gunicorn -w 4 -b :8000 "app:create('prod')"
  worker:
    image: example/legacy-app
    restart: on-failure:3
    command: celery -A app worker
    volumes: ["./app:/app"]
  beat:
    image: example/legacy-app
    restart: "no"
    command: celery -A app beat
  db:
    image: mysql:5.7
    restart: on-failure
    privileged: true
    security_opt: ["seccomp:unconfined"]
    volumes: ["db:/var/lib/mysql", "/var/backups"]
    deploy: {restart_policy: {condition: on-failure, delay: 3s}}
  cache: {image: memcached, restart: always, expose: [11211]}
  mail: {image: example/mailhog, network_mode: host, pid: host, devices: [/dev/null]}
volumes: {db: {driver: local}, static: }
