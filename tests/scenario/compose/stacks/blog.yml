# A site with its database: secrets from files, a volume over NFS, a health check, a slow stop.
version: "3.6"
services:
  site:
    image: wordpress:6.5-apache
    environment:
      WORDPRESS_DB_HOST: database:3306
      WORDPRESS_DB_NAME: blog
      WORDPRESS_DB_USER: blog
      WORDPRESS_DB_PASSWORD_FILE: /run/secrets/database-password
      WORDPRESS_DEBUG: 0
    ports: ["8080:80"]
    secrets: [database-password]
    volumes:
      - type: volume
        source: uploads
        target: /var/www/html
        volume: {nocopy: true}
      - ./files/php.ini:/usr/local/etc/php/conf.d/blog.ini:ro
    networks: [blog]
    depends_on: [database]
    deploy:
      replicas: 2
      update_config: {parallelism: 1, delay: 30s, failure_action: rollback, order: start-first}
      restart_policy: {condition: any, delay: 5s}
      resources:
        limits: {cpus: "0.5", memory: 512M}
        reservations: {cpus: "0.1", memory: 128M}
  database:
    image: mariadb:11.4
    environment:
      - MARIADB_DATABASE=blog
      - MARIADB_USER=blog
      - MARIADB_PASSWORD_FILE=/run/secrets/database-password
      - MARIADB_ROOT_PASSWORD_FILE=/run/secrets/root
    secrets:
      - source: database-password
      - source: database-root-password
        target: root
        uid: "999"
        gid: "999"
        mode: 0400
    volumes: ["database:/var/lib/mysql"]
    networks:
      blog:
        aliases: [mysql]
    stop_grace_period: 1m30s
    healthcheck:
      test: healthcheck.sh --connect --innodb_initialized
      interval: 10s
      timeout: 5s
      retries: 5
    deploy:
      placement:
        constraints: [node.labels.database == true]
      restart_policy: {condition: on-failure, delay: 10s, max_attempts: 5, window: 2m}
  backup:
    image: example/mysql-backup@sha256:9b1f4a2d6c0e8f735b1d9a4c2e6f80b3d5a7c9e1f2b4d6a8c0e2f4b6d8a0c2e4
    env_file: ./files/backup.env
    environment:
      DB_SERVER: database
    volumes: ["backups:/backups"]
    networks: [blog]
    deploy: {restart_policy: {condition: none}}
  admin:
    image: phpmyadmin
    environment: [PMA_HOST=database, UPLOAD_LIMIT]
    ports: ["127.0.0.1:8081:80"]
    networks: [blog]
    deploy: {replicas: 0}
networks:
  blog: {driver: overlay}
volumes:
  uploads:
    driver: local
    driver_opts:
      type: nfs
      o: addr=10.0.0.5,rw,nfsvers=4
      device: ":/exports/uploads"
  database:
  backups: {external: true, name: shared-backups}
secrets:
  database-password: {file: ./files/database-password.txt}
  database-root-password: {file: ./files/database-root-password.txt}
