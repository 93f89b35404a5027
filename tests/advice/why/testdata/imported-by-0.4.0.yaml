# Imported from a real swarm: 3 nodes, 3 services, 1 network and the placement of 3 replicas.
# Saved by swarmsim 0.4.0: scenario.
#
# Changed or left out:
# - nodes that are down or unreachable crash at 0s, and are marked DOWN soon after: w1
# - service shop_app: its update is unfinished (paused); all tasks get the current spec
# - service shop_db: the scheduler places 1 of 1 replica that had no working node
# - 2 tasks of shop_app and shop_proxy were not used to measure times, because a start without a
#   health check cannot be told from the pull

cluster:
  managers: [m1]
  workers: [w2, w1]
  defaults: {cpus: 4, memory: "8GiB", platform: linux/x86_64}
  nodes: {w1: {labels: {db: "true"}}}

services:
  shop_app:
    image: "app:bad"
    deploy:
      replicas: 2
      update_config: {delay: 3s}
      labels: {com.docker.stack.image: "app:bad", com.docker.stack.namespace: shop}
    networks: {shop_default: {aliases: [app]}}
    labels: {com.docker.stack.namespace: shop}
    x-sim: {starts_on: [m1, m1]}
  shop_db:
    image: "postgres:15"
    deploy:
      replicas: 1
      placement: {constraints: ["node.labels.db == true"]}
      labels: {com.docker.stack.image: "postgres:15", com.docker.stack.namespace: shop}
    networks: {shop_default: {aliases: [db]}}
    volumes: ["shop_data:/var/lib/postgresql/data"]
    labels: {com.docker.stack.namespace: shop}
  shop_proxy:
    image: "proxy:1"
    deploy:
      replicas: 1
      labels: {com.docker.stack.image: "proxy:1", com.docker.stack.namespace: shop}
    networks: {shop_default: {aliases: [proxy]}}
    labels: {com.docker.stack.namespace: shop}
    x-sim: {starts_on: [w2]}

networks:
  shop_default:
    ipam: {config: [{subnet: "10.0.1.0/24"}]}
    labels: {com.docker.stack.namespace: shop}

volumes:
  shop_data: {labels: {com.docker.stack.namespace: shop}}

timeline:
  - {at: 0s, name: down, crash: [w1]}
