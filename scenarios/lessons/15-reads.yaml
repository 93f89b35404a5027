# Question: how does a client read the latest value?
# Source:   Raft paper, section 8; Ongaro's thesis, section 6.4.
cluster:
  managers: [s1, s2, s3]
  probes: exact
  network: {latency: 10ms}
  raft: textbook
duration: 800ms
expect:
  - {leader: s1, nothing_happens: true}
  - {convergence: waived}
timeline:
  - {at: 15ms, propose: s1, value: x=1}
  - {at: 75ms, read: s1}
  - {at: 125ms, read: s3}

x-lesson:
  title: Reads
  summary: Why even a leader has to ask a majority before it answers a read.
  view: raft
  hide: [indexes, lanes]
  terms:
    stale read: An answer that lacks a change which was completed before the read began.
    linearizable: Every operation seems to take effect at one instant between its request and its answer. No read is stale.
    read index: The leader's commit index when a read arrives. The answer must include all entries up to it.
  steps:
    - title: Reading from the leader
      text: "`x=1` is committed. Now a client asks s1, the leader, for the value of x."
      ask: What does s1 do before it answers?
      choices: [It exchanges heartbeats with a majority, Nothing; it has the value, It adds the read to the log]
      answer: 1
      feedback: {3: "That would be correct too, but it costs a write to every disk."}
      highlight: [{message: Heartbeat}]
      start: 72ms
      until: 98ms
      result: |
        s1 noted its commit index, the **read index**. Then it made sure that a majority still follows it, and only then answered. The log has not changed.

        A leader that replaces another must first commit an entry of its own term, or its commit index could be behind.
      facts: [{event: ReadAnswered, node: s1, index: 1}, {message: Heartbeat, count: 2}, {message: AppendEntries, count: 0}]
    - title: Reading from a follower
      text: Another client asks s3. A follower can be behind without knowing it.
      ask: Can s3 answer safely?
      choices: ["No, never", "Yes, after asking the leader", "Yes, at once"]
      answer: 2
      highlight: [{message: ReadIndex}, {message: ReadIndexResponse}]
      start: 122ms
      until: 168ms
      result: s3 asked the leader for a read index, and the leader checked with a majority as before. Once s3 has applied its log up to that index, its own data is recent enough.
      facts: [{event: ReadAnswered, node: s3, index: 1}, {message: ReadIndex, count: 1}]
    - title: A leader that does not ask
      scenario:
        without: [read-quorum]
        timeline: &deposed
          - {at: 15ms, propose: s1, value: x=1}
          - {at: 80ms, partition: s1}
          - {at: 90ms, campaign: s2}
          - {at: 135ms, propose: s2, value: x=2}
          - {at: 180ms, read: s1}
      text: |
        Why the extra messages? In this cluster, a leader answers reads at once.

        s1 is about to be cut off. s2 is elected, and tells a client that `x=2` is done. After that, another client reads from s1.
      ask: What does that client get?
      choices: ["`x=1`", "`x=2`", An error]
      answer: 1
      start: 75ms
      until: 200ms
      seconds: 12
      result: s1 does not know that it was replaced, and gave an outdated answer. This is a **stale read**. No log is damaged, but the cluster no longer behaves like a single computer.
      facts: [{event: ReadAnswered, node: s1, index: 1}, {entry: x=2, committed: 2}, {violates: raft safety}]
    - title: A leader that asks
      scenario: {timeline: *deposed}
      text: Here is the same moment again, but now s1 checks with a majority first.
      ask: What does the client get this time?
      choices: ["`x=1`", "`x=2`", No answer]
      answer: 3
      highlight: [{message: Heartbeat, node: s1}]
      start: 175ms
      until: 260ms
      result: |
        The heartbeats of s1 get no reply, so the client waits, and will have to try another server.

        Raft's reads are **linearizable**: an answer includes every change that was completed before the read began.
      facts: [{event: ReadAsked, node: s1}, {event: ReadAnswered, count: 0}]
  challenge:
    title: Read the past
    text: |
      In this cluster, a leader answers reads without asking anybody. Get a stale read out of s3, which is a follower now.

      Click a server to time it out, to cut it off or to read from it. Press Propose to add an entry, and Play to let time pass.
    scenario: {without: [read-quorum]}
    start: 80ms
    allow: [read, propose, partition, campaign, end]
    wait: 200ms
    wait_before: {partition: 50ms}
    wait_after: {campaign: 25ms, propose: 50ms}  # a campaign is won by then, but has committed nothing
    goals:
      - text: s3 has led a term, and is the only server that has answered a read.
        check:
          - {event: BecameLeader, node: s3}
          - {event: ReadAnswered, node: s3}
          - {event: ReadAnswered, node: s1, count: 0}
          - {event: ReadAnswered, node: s2, count: 0}
      - text: A read was stale.
        check: [{violates: raft safety}]
    hint: A follower asks the leader, so s3 has to believe that it leads. Then the others must commit something without it.
    explanation: Time s3 out and let it win. Cut it off, time another server out, and propose a value to that new leader. Once that is committed, read from s3.
    solution:
      - {at: 80ms, campaign: s3}
      - {at: 150ms, partition: s3}
      - {at: 160ms, campaign: s1}
      - {at: 210ms, propose: s1, value: x=1}
      - {at: 260ms, read: s3}
    mistakes:
      - [{at: 80ms, partition: s3}, {at: 90ms, propose: s1, value: x=1}, {at: 150ms, read: s3}]
      - [{at: 80ms, campaign: s3}, {at: 150ms, partition: s3}, {at: 160ms, read: s3}]
      - - {at: 80ms, campaign: s3}
        - {at: 150ms, read: s3}
        - {at: 160ms, campaign: s1}
        - {at: 230ms, partition: s1}
        - {at: 240ms, campaign: s2}
        - {at: 290ms, propose: s2, value: x=1}
        - {at: 340ms, read: s1}
