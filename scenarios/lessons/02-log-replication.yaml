# Question: how does a change reach every server?
cluster:
  managers: 5
  probes: exact
  raft: textbook
duration: 1200ms
timeline:
  - {at: 80ms, propose: m1, value: x=1}
  - {at: 210ms, crash: [m4, m5], for: 640ms, name: two-down}
  - {at: 260ms, propose: m1, value: x=2}
  - {at: 410ms, crash: m3, for: 440ms, name: three-down}
  - {at: 460ms, propose: m1, value: x=3}
expect:
  - {leader: any}
  - {convergence: waived}

x-lesson:
  title: Log replication
  summary: How a change is copied to the servers, and when it becomes permanent.
  view: raft
  hide: [indexes, lanes]
  terms:
    log: A server's numbered list of changes.
    entry: One change in a log, with the term in which a leader received it.
    index: The position of an entry in the log.
    propose: Ask the leader to add a change to the log.
    committed: Permanent. Every future leader will have the entry.
    majority: More than half of all servers, including those that are down.
    match index: The last entry that the leader knows a follower to have.
    next index: The next entry that the leader will send to a follower.
  steps:
    - title: The log
      text: |
        Each server keeps a **log**: a list of changes, called **entries**. An entry's position is its **index**. Servers
        that apply the same entries in the same order end up with the same **data**.

        The table shows the logs, which start empty. Now a client **proposes** the change `x=1` to the leader, m1.
      highlight: [{index: 1}]
      start: 77ms
      until: 86ms
      seconds: 4
      result: |
        The leader added `x=1` to its own log and is sending it to the followers in **AppendEntries** messages.

        The entry is not safe yet. If m1 and its messages were lost now, no other server would know of it. So the client is still waiting.
      facts: [{entry: x=1, stored: 1, committed: 0}]
    - title: Committing
      text: |
        Each follower stores the entry and replies. At some point the leader declares the entry **committed**: it is
        permanent, servers may apply it, and the client can be told that it succeeded.
      ask: How many of the five servers must have the entry before it is committed?
      choices: [Only the leader, Three, All five]
      answer: 2
      highlight: [{index: 1}]
      until: 200ms
      seconds: 10
      result: |
        The leader committed `x=1` after the second reply. With its own copy that makes three, a **majority**. It applied the entry to its data and answered the client.

        The followers did the same a little later, because the leader's messages say up to which index the log is committed.
      facts: [{entry: x=1, committed: 5}]
    - title: Two servers down
      text: m4 and m5 are about to crash. Then the client proposes `x=2`.
      ask: Can `x=2` be committed?
      choices: ["Yes", "No, not until m4 and m5 are back"]
      answer: 1
      highlight: [{index: 2}]
      until: 400ms
      result: |
        m1, m2 and m3 are still a majority. A cluster of five keeps working with two servers down, and it never has to wait
        for its two slowest servers.
      facts: [{entry: x=2, stored: 3, committed: 3}]
    - title: Three servers down
      text: Now m3 crashes as well, and the client proposes `x=3`.
      ask: What happens to `x=3`?
      choices: [The leader refuses it, "It is committed, because all running servers have it", It is stored but not committed]
      answer: 3
      highlight: [{index: 3}]
      until: 650ms
      result: |
        m1 and m2 store the entry, but two of five are not a majority. The entry stays uncommitted, and the client has to wait.

        Raft would rather stop than call a change permanent that could still be lost.
      facts: [{entry: x=3, stored: 2, committed: 0}]
    - title: Catching up
      text: |
        All three servers are about to restart. For each follower, the leader remembers a **match index** (●), the last
        entry that it is known to have, and a **next index** (▲), the next entry to send.
      hide: [lanes]
      ask: How do the three get the entries that they missed?
      choices: [The leader sends them, The client proposes them again, They copy them from each other]
      answer: 1
      start: 820ms
      until: 1100ms
      seconds: 10
      result: |
        Entries only flow from the leader to the followers. Once a third server had confirmed `x=3`, the leader committed it.

        **Two differences from the paper.** In its Figure 2, ▲ moves forward only after a successful reply, and a heartbeat is an
        empty AppendEntries. These servers follow etcd, as Docker does: ▲ moves when an entry is sent, and back if the follower
        reports a gap, and a heartbeat is a message of its own.
      facts: [{entry: x=2, committed: 5}, {entry: x=3, committed: 5}, {event: BecameLeader, count: 0}]
  challenge:
    title: Commit with as few servers as possible
    text: |
      Only m1 and m2 are running. Get the value `x=5` committed, but restart no more servers than you have to.

      Click a server to restart it. Type the value into the field above the picture. Press Play to let time pass.
    scenario:
      timeline:
        - {at: 10ms, crash: m3, name: m3-down}
        - {at: 10ms, crash: m4, name: m4-down}
        - {at: 10ms, crash: m5, name: m5-down}
    start: 100ms
    allow: [propose, end]
    wait: 400ms
    goals:
      - text: "`x=5` is committed."
        check: [{entry: x=5, committed: 1..}]
      - text: No more servers were restarted than necessary.
        check: [{event: HostStarted, count: ..1}]
    hint: Only the leader accepts proposals. How many servers are missing for a majority of five?
    explanation: Restart any one server and propose `x=5` to m1, in either order. Three copies are a majority.
    solution:
      - {at: 100ms, propose: m1, value: x=5}
      - {at: 200ms, end: m3-down}
    mistakes:
      - [{at: 100ms, propose: m1, value: x=5}]
      - [{at: 100ms, end: m3-down}, {at: 110ms, end: m4-down}, {at: 200ms, propose: m1, value: x=5}]
      - [{at: 100ms, end: m3-down}, {at: 200ms, propose: m2, value: x=5}]
