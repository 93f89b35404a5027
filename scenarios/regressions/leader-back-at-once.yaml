# Question: does a group notice that its leader lost power for an instant while its last message was in flight?
# Expect:   there is a leader again within two election timeouts.
cluster: {managers: 3, only: raft, network: {latency: 50ms}}
timeline:
  - {at: 2705ms, read: m1}
  - {at: 2705ms, when: {event: ReadAnswered}, crash: m1, for: 13ms}
expect:
  - {leader: any, restored_within: 45s}
seed: 678
