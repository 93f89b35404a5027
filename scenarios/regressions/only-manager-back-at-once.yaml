# Question: do workers find the only manager by gossip if it came back before its absence was detected?
# Expect:   yes, and their load balancers forget the container that the manager ran before the crash.
cluster: {managers: 1, workers: 4}
services:
  web: {image: "img0:1", deploy: {mode: global}, networks: [net]}
  probe: {image: "probe:1"}
networks:
  net: {}
timeline:
  - {at: 50s, demote: w3}
  - {at: 50s, when: {event: EntriesAppended, count: 1}, crash: "node of event", for: 3ms}
  - {at: 140s, create: probe}
seed: 73409
checks: invariants
