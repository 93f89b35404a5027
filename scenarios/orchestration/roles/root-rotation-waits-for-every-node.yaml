# Rule:   A new root and new join tokens replace the old ones only when every node has a new certificate or is removed.
# Source: SwarmKit ca/reconciler.go, runReconcilerLoop and finishRootRotation
checks: all
cluster: {managers: 1, workers: 2}
timeline:
  - {at: 1s, join_token: worker, name: old}
  - {at: 1s, stop_engine: w1, for: 15s}
  - {at: 1s, crash: w2}
  - {at: 2s, rotate_ca: default}
  - {at: 10s, stop_engine: m1, for: 1s, name: restart}
  - {at: 45s, join: during, token: old}
  - {at: 50s, remove_node: w2, force: true}
  - {at: 60s, join: late, token: old, refused: remote CA does not match fingerprint}
  - {at: 60s, join: new}
  - {at: 60s, stop_engine: w1, for: 1s, name: check}
expect:
  - {node: [m1, w1, during, new], state: ready}
