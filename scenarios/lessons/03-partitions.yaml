# Question: what happens when the network splits a cluster in two?
cluster:
  managers: 5
  probes: exact
  raft: textbook
duration: 1600ms
timeline:
  - {at: 20ms, propose: m1, value: x=1}
  - {at: 200ms, partition: [m1, m2], for: 900ms}
  - {at: 210ms, propose: m1, value: x=2}
  - {at: 800ms, propose: leader, value: x=3}
expect:
  - {leader: any}
  - {convergence: waived}

x-lesson:
  title: Partitions and quorum
  summary: Why a cluster that is split in two never commits two different histories.
  view: raft
  hide: [indexes, lanes]
  terms:
    partition: A network failure that separates running servers from each other.
    quorum: The number of servers needed to elect a leader or commit an entry. In Raft it is a majority.
    split brain: Two parts of a cluster that make conflicting decisions.
    term: A numbered period that begins with an election and has at most one leader.
    no-op: An empty entry, which a leader adds when it takes over from another (lesson 4).
    committed: Permanent. Every future leader will have the entry.
  steps:
    - title: The network splits
      text: |
        In a **partition**, all servers keep running, but some cannot reach the others.

        All five servers have committed `x=1`. Now m1 and m2 are about to be cut off from the other three. Right after that,
        a client proposes `x=2` to m1, the leader.
      ask: What does m1 do with `x=2`?
      choices: [It stores it but cannot commit it, It refuses it because of the partition, It commits it together with m2]
      answer: 1
      start: 170ms
      until: 290ms
      result: |
        m1 does not know about the partition; its messages simply get no reply. It stores `x=2` and copies it to m2.

        Committing needs a **quorum**, which in Raft is a majority: three of five. This side has only two.
      facts: [{entry: x=1, committed: 5}, {entry: x=2, stored: 2, committed: 0}]
    - title: The other side
      text: m3, m4 and m5 get no more heartbeats, and their election timers are running out.
      ask: How many servers will consider themselves the leader?
      choices: [None, One, Two]
      answer: 3
      until: 500ms
      result: |
        The three have a quorum, so they elected m4 in term 2, which began with an empty entry (`no-op`). m1 has heard nothing of this and still acts as the leader
        of term 1.

        Raft promises at most one leader **in each term**. It does not promise one leader at a time. (Docker adds a
        rule: a leader that hears no quorum for a while steps down.)
      facts: [{event: BecameLeader, node: m4, term: 2}, {event: SteppedDown, count: 0}]
    - title: Two leaders
      text: |
        Two leaders sound like a **split brain**, in which both halves of a cluster make conflicting decisions.

        `x=2` is still waiting on m1. Another client now proposes `x=3` to m4.
      ask: Which values get committed?
      choices: [Both, Only `x=2`, Only `x=3`, Neither]
      answer: 3
      start: 770ms
      until: 950ms
      result: |
        Only the side with the quorum can commit. However you split five servers, at most one part has three of them.
        The old leader can collect entries, but it cannot make any of them permanent.
      facts: [{entry: x=2, committed: 0}, {entry: x=3, committed: 3}]
    - title: The partition heals
      text: The network is about to be repaired. The logs on the two sides have different entries at index 2.
      ask: What happens to `x=2`?
      choices: ["It is added after `x=3`", "It replaces `x=3`", It is overwritten and lost]
      answer: 3
      highlight: [{index: 2}]
      start: 1070ms
      until: 1300ms
      seconds: 10
      result: |
        m1 saw the higher term and became a follower. Then m4 replaced the conflicting entries on m1 and m2 with its own.

        Losing `x=2` breaks no promise: it was never committed, so its client has to try again.
      facts: [{entry: x=2, stored: 0}, {entry: x=3, committed: 5}, {event: SteppedDown, node: m1}]
    - title: An even split
      scenario:
        cluster: {managers: 4}
        timeline:
          - {at: 50ms, partition: [m1, m2]}
          - {at: 60ms, propose: m1, value: x=4}
      text: This cluster has four servers. It is about to be split into two pairs, and a client proposes `x=4` to m1.
      ask: Which side can commit entries?
      choices: [The side with the leader, Both sides, Neither side]
      answer: 3
      until: 700ms
      seconds: 12
      result: |
        The quorum of four is three. m1 cannot commit, and m3 and m4 hold one election after another without a winner.

        Four servers survive one failure, just as three do. That is why clusters usually have an odd number of servers.
      facts: [{entry: x=4, committed: 0}, {event: BecameCandidate, count: 2..}, {event: BecameLeader, term: 2, count: 0}]
  challenge:
    title: Make an entry disappear
    text: |
      Get a leader to accept the value `x=9`, and then make it vanish from every log.

      Click a server to cut it off or to reconnect it. Type the value into the field above the picture. Press Play to let time pass.
    start: 100ms
    allow: [propose, partition, campaign, drop_message, end]
    wait: 600ms
    wait_before: {end: 500ms}
    goals:
      - text: A leader has accepted `x=9`.
        check: [{entry: x=9, ever_stored: 1..}]
      - text: No log contains `x=9` at the end.
        check: [{entry: x=9, stored: 0}]
    hint: A committed entry never disappears. Isolate the leader before you propose, and give the others time for an election.
    explanation: |
      Isolate m1 and propose `x=9` to it. Wait until the others have elected a leader, then reconnect m1. The new leader
      overwrites the uncommitted entry.
    solution:
      - {at: 100ms, partition: m1, for: 400ms}
      - {at: 110ms, propose: m1, value: x=9}
    mistakes:
      - [{at: 100ms, propose: m1, value: x=9}, {at: 200ms, partition: m1, for: 400ms}]
      - [{at: 100ms, partition: m1}, {at: 110ms, propose: m1, value: x=9}]
