# Five services of a small application, as most stack files are: images, replicas, two networks.
version: "3.7"

services:
  ballot:
    image: example/ballot:before
    ports:
      - 5000:80
    networks:
      - frontend
    depends_on:
      - cache
    deploy:
      replicas: 2
      update_config:
        parallelism: 2
      restart_policy:
        condition: on-failure

  results:
    image: example/results:before
    ports:
      - "5001:80"
    networks:
      - backend
    depends_on:
      - store
    deploy:
      replicas: 1
      update_config:
        parallelism: 2
        delay: 10s
      restart_policy:
        condition: on-failure

  counter:
    image: example/counter
    networks: [frontend, backend]
    deploy:
      mode: replicated
      replicas: 1
      labels: [APP=POLLS]
      restart_policy:
        condition: on-failure
        delay: 10s
        max_attempts: 3
        window: 120s
      placement:
        constraints: [node.role == manager]

  cache:
    image: redis:alpine
    networks:
      - frontend
    deploy:
      replicas: 1
      update_config:
        parallelism: 2
        delay: 10s
      restart_policy:
        condition: on-failure

  store:
    image: postgres:9.4
    environment:
      POSTGRES_USER: "polls"
      POSTGRES_PASSWORD: "polls"
    volumes:
      - store-data:/var/lib/postgresql/data
    networks:
      - backend
    deploy:
      placement:
        constraints: [node.role == manager]

networks:
  frontend:
  backend:

volumes:
  store-data:
