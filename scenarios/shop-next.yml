# The next release of shop.yml, with a mistake. Try:
#   swarmsim plan scenarios/shop-next.yml --from scenarios/shop.yml --stack shop
version: "3.8"

services:
  web:
    image: nginx:1.27
    ports: ["80:80"]
    deploy:
      replicas: 3
      update_config: {order: start-first, failure_action: rollback}
  api:
    image: example/api:43
    deploy:
      replicas: 2
      update_config: {failure_action: rollback}
  cache:
    image: redis:7
  db:
    image: postgres:16
    volumes: ["pgdata:/var/lib/postgresql/data"]
    deploy:
      placement: {constraints: [node.labels.disk == ssd]}

volumes:
  pgdata:
