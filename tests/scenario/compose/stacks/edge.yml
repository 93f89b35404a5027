# A reverse proxy on managers, with services that describe themselves to it in labels.
version: '3.3'

services:
  proxy:
    image: traefik:v2.11
    ports:
      - 80:80
      - 443:443
    deploy:
      placement:
        constraints:
          - node.role == manager
          - node.labels.edge.certificates == true
      labels:
        - traefik.enable=true
        - traefik.docker.network=edge-public
        - traefik.http.middlewares.admin-auth.basicauth.users=${USERNAME?Variable not set}:${HASHED_PASSWORD?Variable not set}
        - traefik.http.routers.proxy-http.rule=Host(`${DOMAIN?Variable not set}`)
        - traefik.http.routers.proxy-http.entrypoints=http
        - traefik.http.services.proxy.loadbalancer.server.port=8080
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
      - certificates:/certificates
    command:
      - --providers.docker
      - --providers.docker.swarmmode
      - --entrypoints.http.address=:80
      - --certificatesresolvers.le.acme.email=${EMAIL?Variable not set}
      - --accesslog
    networks:
      - edge-public

  hello:
    image: example/hello
    networks: [edge-public, default]
    environment:
      DOMAIN: $DOMAIN
      GREETING: "costs 5$$"
    deploy:
      replicas: ${HELLO_REPLICAS-2}
      labels:
        traefik.enable: "true"
        traefik.http.services.hello.loadbalancer.server.port: 80
        traefik.docker.network: edge-public

  panel:
    image: example/panel:2.19
    command: -H tcp://tasks.panel-agent:9001 --tlsskipverify
    volumes: ["panel-data:/data"]
    networks:
      edge-public:
        aliases: [panel.local]
      agents:
    deploy:
      placement:
        constraints: [node.role==manager, node.labels.edge.panel-data==true]

  panel-agent:
    image: example/panel-agent:2.19
    environment:
      AGENT_CLUSTER_ADDR: tasks.panel-agent
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock
      - /var/lib/docker/volumes:/var/lib/docker/volumes
    networks: [agents]
    deploy:
      mode: global
      placement:
        constraints:
          - node.platform.os == linux

volumes:
  certificates:
  panel-data:

networks:
  edge-public:
    external: true
  agents:
    driver: overlay
    attachable: true
