# Question: does a start-first update with a health check lose requests behind Traefik?
# Expect:   yes: Traefik keeps sending requests to the old tasks until it refreshes its list, which it does every 15 s.
# Source:   Traefik's swarm provider; traefik#7373.
cluster: {managers: 1, workers: 2}
stacks: [proxy.yml, blog.yml]
timeline:
  - {at: 20s, request: web, from: traefik, rate: 10/s, for: 40s}
  - {at: 33s, update: web, image: "blog/web:2"}
expect:
  - {service: web, serving: 2.., from: update}
  - {service: web, lost: 1..}
