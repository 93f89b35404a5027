# Log storage: round-robin names, limits of the system, templates in hostnames, shippers on every node.
version: "3.7"
services:
  search-1: &search
    image: elasticsearch:${ELASTIC_VERSION}
    hostname: "{{.Node.Hostname}}-{{.Task.Slot}}"
    environment: &search-env
      cluster.name: logs
      discovery.seed_hosts: search-1,search-2,search-3
      cluster.initial_master_nodes: search-1,search-2,search-3
      node.name: search-1
      bootstrap.memory_lock: "true"
      ES_JAVA_OPTS: -Xms1g -Xmx1g
    ulimits:
      memlock: -1
      nofile: {soft: 65536, hard: 131072}
    volumes: ["search-1:/usr/share/elasticsearch/data"]
    networks: [logs]
    deploy: &search-deploy
      endpoint_mode: dnsrr
      mode: replicated
      replicas: 1
      placement: {constraints: [node.hostname == log-1]}
      resources:
        limits: {memory: 2G}
        reservations: {memory: 1536M}
  search-2:
    <<: *search
    environment: {<<: *search-env, node.name: search-2}
    volumes: ["search-2:/usr/share/elasticsearch/data"]
    deploy: {<<: *search-deploy, placement: {constraints: [node.hostname == log-2]}}
  search-3:
    <<: *search
    environment: {<<: *search-env, node.name: search-3}
    volumes: ["search-3:/usr/share/elasticsearch/data"]
    deploy: {<<: *search-deploy, placement: {constraints: [node.hostname == log-3]}}
  ingest:
    image: logstash:${ELASTIC_VERSION}
    command: >-
      logstash -f /pipeline.conf
      --log.level "warn"   # not too much
    configs: [{source: pipeline, target: /pipeline.conf}]
    ports: ["5044:5044", "12201:12201/udp"]
    networks: [logs]
    deploy:
      replicas: 2
      update_config: {parallelism: 1, delay: 20s}
  view:
    image: kibana:${ELASTIC_VERSION}
    environment: ["ELASTICSEARCH_HOSTS=http://search-1:9200"]
    ports: ["5601:5601"]
    networks: [logs]
    healthcheck:
      test: [CMD-SHELL, "curl -sf localhost:5601/api/status || exit 1"]
      interval: 1m
      timeout: 10s
      retries: 3
    deploy:
      labels: {com.example.description: view of the logs}
  ship:
    image: elastic/filebeat:${ELASTIC_VERSION}
    user: root
    command: ["filebeat", "-e", "-strict.perms=false"]
    configs:
      - source: shipping
        target: /usr/share/filebeat/filebeat.yml
        uid: "0"
        gid: "0"
        mode: 0o444
    volumes:
      - ship:/usr/share/filebeat/data
      - /var/lib/docker/containers:/var/lib/docker/containers:ro
      - /var/run/docker.sock:/var/run/docker.sock:ro
    networks: [logs]
    deploy: {mode: global, restart_policy: {condition: any, delay: 30s}}
  clean:
    image: example/curator
    entrypoint: /bin/sh -c 'while true; do curator /config.yml; sleep 1d; done'
    networks: [logs]
    deploy: {restart_policy: {condition: on-failure}}
networks:
  logs: {driver: overlay, driver_opts: {com.docker.network.driver.mtu: 1400}, ipam: {config: [{subnet: 10.77.0.0/20}]}}
volumes: {search-1: , search-2: , search-3: , ship: }
configs:
  pipeline: {file: ./files/pipeline.conf}
  shipping: {file: ./files/shipping.yml, name: "shipping-${SHIPPING_VERSION:-3}"}
