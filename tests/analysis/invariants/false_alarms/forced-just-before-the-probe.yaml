cluster: {managers: 5, workers: 0, network: {latency: 100ms}}
services:
  web: {image: "img0:1", deploy: {replicas: 2}, x-sim: {run: 40s}}
  probe: {image: "probe:1", deploy: {mode: global}}
timeline:
  - {at: 2ms, when: {event: ImagePulled, count: 4}, init_swarm: "node of event", force_new_cluster: true}
  - {at: 94s, create: probe}
seed: 53353
checks: invariants
