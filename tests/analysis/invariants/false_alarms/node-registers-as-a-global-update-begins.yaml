cluster: {managers: 5, workers: 3, network: {latency: 100ms}}
services:
  extra2: {image: "extra2:1", deploy: {mode: global, update_config: {order: start-first}}}
networks:
  net: {}
  extra-net: {}
timeline:
  - {at: 15s, crash: m1, for: 1000ms}
  - {at: "80.327s", partition: m3, for: "6.6s"}
  - {at: "85.649s", update: extra2, image: "extra:7"}
seed: 72687
secrets:
  extra-key: {external: true}
checks: invariants
