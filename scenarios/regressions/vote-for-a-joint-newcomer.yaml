# Question: does a restarted server remember its vote for a candidate that was added by a joint configuration?
# Expect:   yes, because the candidate's name is in the server's log.
cluster: {managers: 5, only: raft, raft: {check_quorum: false, spare: [m4, m5]}}
timeline:
  - {at: 1ms, crash: leader, for: 1s}
  - {at: 700ms, change_members: "node of event", add: m5, drop: leader, when: {event: EntriesAppended}}
  - {at: 22399ms, campaign: m5}
  - {at: 22404ms, crash: "node of event", for: 64ms, when: {event: VoteGranted}}
seed: 24600
checks: invariants
