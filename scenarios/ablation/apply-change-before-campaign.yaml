# Question: why does a server not start an election until a membership change is applied?
# Expect:   s1 removes itself. SwarmKit tells each follower to campaign while it applies that; the rule refuses it, and they
#           wait for their timeouts. Without it both ask in the same moment, and each votes for itself.
# Source:   etcd raft.go hup; SwarmKit manager/state/raft/raft.go applyRemoveNode.
without: [apply-change-before-campaign]
duration: 5s
cluster: {managers: [s1, s2, s3], only: raft, network: {latency: 50ms}}
timeline:
  - {at: 1s, change_members: s1, drop: s1}
  - {at: 2s, campaign: s2}          # with the rule, s3 would still follow s1 and ignore this
expect:
  - {leader: s2, within: 1s, after: campaign}
