# Question: can a node get a secret for a task that was removed a moment ago?
# Expect:   yes, if the secret was already in flight. The next message removes it from the node.
cluster: {managers: 3, workers: 1, network: {latency: 100ms}}
services:
  extra1: {image: "extra1:1", deploy: {mode: global-job}, x-sim: {run: 1s..10s}}
timeline:
  - {at: 51133ms, update: extra1, secrets: [extra-key]}
  - {at: 51430ms, update: extra1, image: "extra:5"}
seed: 712
secrets:
  extra-key: {external: true}
checks: invariants
