# Question: how do servers join and leave a running cluster?
# Source:   Raft paper, section 6 and Figures 10 and 11; Ongaro's thesis, chapter 4.
cluster:
  managers: [s1, s2, s3, s4, s5]
  probes: exact
  network: {latency: 10ms}
  raft: {rules: textbook, spare: [s4, s5]}
duration: 800ms
expect:
  - {leader: any}
  - {convergence: waived}
timeline:
  - {at: 15ms, change_members: s1, add: s4}
  - {at: 210ms, crash: [s3, s4], for: 140ms}
  - {at: 220ms, propose: s1, value: x=1}

x-lesson:
  title: Membership changes
  summary: How to add and remove servers without ever having two majorities.
  view: raft
  hide: [indexes, lanes]
  terms:
    configuration: The list of members. Majorities are counted among them.
    joint consensus: A configuration between an old and a new one, in which every decision needs a majority of each.
  steps:
    - title: Adding a server
      text: |
        s1, s2 and s3 are the members of this cluster. That list is its **configuration**. To add s4, the leader puts the new
        list into the log, like any other change.
      ask: How many servers are a majority afterwards?
      choices: [2, 3, 4]
      answer: 2
      highlight: [{node: s4}]
      start: 10ms
      until: 190ms
      seconds: 12
      result: |
        s4 got the leader's log, and is one of four members. The last column shows the members that each server knows of.

        A server uses a configuration as soon as it is in its log. So this entry already needed three copies to be committed.
      facts: [{members: 4, of: 4}, {event: MembershipChanged, node: s1}]
    - title: A larger majority
      text: s3 and s4 are about to crash. Then a client proposes `x=1`.
      ask: Before the change, s1 and s2 were enough to commit. Are they now?
      choices: ["No", "Yes"]
      answer: 1
      until: 300ms
      result: Two of four are not a majority, so the client waits. A member counts whether it works or not. Adding a server that is down, or far behind, can stop a healthy cluster.
      facts: [{entry: x=1, stored: 2, committed: 0}]
    - title: Two at once
      scenario:
        without: [joint-consensus]
        timeline:
          - {at: 12ms, partition: [s2, s3]}
          - &grow {at: 15ms, change_members: s1, add: [s4, s5]}
          - &write {at: 80ms, propose: s1, value: x=1}
          - &elect {at: 120ms, campaign: s2}
      text: |
        We start again with s1, s2 and s3, and add s4 and s5 with a single entry, `new`. Servers cannot all switch
        at the same instant: s2 and s3 are cut off before the entry reaches them.
      ask: Which side has a majority?
      choices: ["s1, s4 and s5", s2 and s3, Both]
      answer: 3
      start: 10ms
      until: 175ms
      seconds: 16
      result: |
        s1, s4 and s5 are three of the five new members. s2 and s3 are two of the three old ones, and elected s2.

        The two majorities share no server, so they have committed different entries at index 1. This is Figure 10 of the paper.
      facts: [{event: BecameLeader, node: s2}, {entry: x=1, committed: 3}, {event: EntriesApplied, node: s2, first: 1}, {violates: raft safety}]
    - title: Joint consensus
      scenario:
        timeline:
          - *grow
          - {at: 20ms, partition: [s2, s3], for: 160ms}
          - *write
          - *elect
          - {at: 230ms, campaign: s1}
      text: |
        Raft first adds the entry `old +new`. A server that has it is in **joint consensus**: every election and commit
        needs a majority of the old members and a majority of the new ones.

        s2 and s3 get this entry, but are cut off before they can reply. Again, s1 takes `x=1` and s2 times out.
      ask: Which side can decide something?
      choices: ["s1, s4 and s5", s2 and s3, Neither]
      answer: 3
      start: 10ms
      until: 175ms
      seconds: 16
      result: |
        s1 has only a new majority, so it cannot commit. s2 has only an old majority, so it is not elected. The cluster waits instead of splitting.

        Had s2 and s3 missed the entry, they could have gone on as the old cluster. That is safe too, because s1 cannot commit without them.
      facts:
        - {entry: x=1, stored: 3, committed: 0}
        - {event: VoteGranted, node: s3, candidate: s2}
        - {event: BecameLeader, count: 0}
        - {event: EntriesApplied, count: 0}
    - title: Finishing the change
      text: The network is about to be repaired. s1 sees the higher term and steps down. It then wins the next election, with both majorities.
      ask: When may s1 add the entry `new`, after which only the new members count?
      choices: [As soon as it is elected, Once `old +new` is committed]
      answer: 2
      highlight: [{index: 4}]
      until: 335ms
      seconds: 16
      result: |
        Once both majorities had `old +new`, the old members could no longer decide alone. Only then did s1 add `new` (Figure 11).
        Docker changes one server at a time instead, so majorities always overlap.

        The client got no answer because s1 stepped down, yet `x=1` was committed later.
      facts: [{event: BecameLeader, node: s1, term: 3}, {event: MembershipChanged, index: 4, count: 5}, {entry: x=1, committed: 5}, {members: 5, of: 5}]
  challenge:
    title: Replace a dead server
    text: |
      s3 has failed for good. Make the cluster able to survive one more failure, with three members that all work.

      Click a server to add it to the members or to remove it. The leader takes one change at a time, so the clock advances after each.
    scenario: {timeline: [{at: 10ms, crash: s3}]}
    start: 80ms
    allow: [change_members]
    wait: 400ms
    wait_after: {change_members: 80ms}
    goals:
      - text: The cluster has exactly three members, and all are running.
        check: [{members: 3, of: 3}]
    hint: With s3 and a new server there are four members, and three are needed for every decision.
    explanation: Remove s3 and add s4. Removing first is the safer order. If you add first and the new server does not work, two of four are left, and they cannot even undo the change.
    solution:
      - {at: 80ms, change_members: s1, drop: s3}
      - {at: 160ms, change_members: s1, add: s4}
    mistakes:
      - [{at: 80ms, change_members: s1, add: s4}]
      - [{at: 80ms, change_members: s1, drop: s3}]
