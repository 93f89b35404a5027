# With `on_stop: complete`, a starting engine keeps the container, so the agent must announce it again.
cluster: {managers: 1, workers: 0}
services:
  extra3: {image: "extra3:1", x-sim: {on_stop: complete}, ports: ["18085:80"]}
timeline:
  - {at: 70s, crash: leader, how: engine, for: 4s}
  - {at: 100s, request: extra3, rate: "103/s", for: 200s}
seed: 120
checks: invariants
