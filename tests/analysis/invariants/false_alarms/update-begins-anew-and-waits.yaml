cluster: {managers: 1, workers: 0}
services:
  probe: {image: "probe:1"}
  extra1: {image: "extra1:1"}
  extra2: {image: "extra2:1", deploy: {resources: {reservations: {cpus: "1.5"}}, mode: global, update_config: {order: start-first, failure_action: continue}}}
timeline:
  - {at: 60s, join: n1}
  - {at: 80s, update: extra2, x-sim: {fail: start}, deploy: {restart_policy: {max_attempts: 2}}}
  - {at: 85s, update: extra2, image: "extra:5"}
  - {at: 90s, update: extra1, deploy: {resources: {reservations: {cpus: "1.5"}}}}
  - {at: 600s, create: probe}
seed: 12864
checks: invariants
