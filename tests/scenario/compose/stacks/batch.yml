# Jobs beside services: nothing here is common, all of it is read.
version: "3.13"
services:
  queue: {image: "redis:7", networks: [batch]}
  nightly:
    image: example/nightly
    networks: [batch]
    deploy: {mode: replicated-job, replicas: 5, restart_policy: {condition: on-failure, max_attempts: 2}}
    x-sim: {run: 20s..40s}
  prune: {image: example/prune, networks: [batch], deploy: {mode: global-job}, x-sim: {run: 3s}}
  train:
    image: example/train
    networks: [batch]
    isolation: default
    cap_drop: [ALL]
    credential_spec: {file: train.json}
    oom_score_adj: 500
    healthcheck: {disable: true}
    deploy:
      replicas: 2
      resources:
        limits: {cpus: "8", memory: 32GiB}
        reservations:
          cpus: "4"
          memory: 16GiB
          generic_resources:
            - discrete_resource_spec: {kind: gpu, value: 2}
            - discrete_resource_spec: {kind: ssd, value: 1}
  serve:
    image: example/serve
    networks: {batch: {driver_opts: {com.example.queue: "fast"}}}
    healthcheck: {test: [CMD, /probe], interval: 5s, start_period: 20s, start_interval: 1s, retries: 2}
    ports: ["7000-7002:7000-7002", "7100-7101:80"]
    deploy: {replicas: 4, endpoint_mode: vip}
networks: {batch: {x-note: any}}
