# Question: how does a server keep its log short?
# Source:   Raft paper, section 7.
cluster:
  managers: [s1, s2, s3]
  probes: exact
  network: {latency: 10ms}
  raft: textbook
  swarm: {snapshot_interval: 4, log_entries_for_slow_followers: 0}
duration: 800ms
expect:
  - {leader: any}
  - {convergence: waived}
timeline:
  - {at: 10ms, propose: s1, value: x=0}
  - {at: 15ms, propose: s1, value: x=1}
  - {at: 20ms, propose: s1, value: y=1}
  - {at: 80ms, propose: s1, value: x=2}
  - {at: 130ms, crash: s3, for: 160ms}
  - {at: 140ms, propose: s1, value: x=3}
  - {at: 160ms, propose: s1, value: y=2}
  - {at: 180ms, propose: s1, value: x=4}
  - {at: 200ms, propose: s1, value: x=5}
  - {at: 430ms, propose: s1, value: x=6}

x-lesson:
  title: Snapshots
  summary: How servers discard old entries, and how a follower that needs them catches up.
  view: raft
  hide: [indexes, lanes]
  terms:
    snapshot: A copy of a server's data, with the index and term of the last entry that it includes.
    compaction: Discarding the entries that a snapshot includes.
    InstallSnapshot: The message with which a leader sends its snapshot to a follower.
  steps:
    - title: The log cannot grow forever
      text: |
        A log keeps every change, even one that a later change has made pointless. So now and then each server saves its
        data as a **snapshot**, and discards the entries that it has applied. This is **compaction**.

        These servers do so every four entries; Docker's do every 10,000. `x=2` is the fourth.
      ask: The entry `y=1` is discarded. What is y afterwards?
      choices: [It has no value, Still 1]
      answer: 2
      start: 75ms
      until: 125ms
      result: |
        One snapshot has replaced the four entries. It holds their result, and the index and term of the last one.

        Each server takes its own snapshots, without asking the leader. It includes only committed entries, because those never change.
      facts: [{entry: x=2, committed: 3}, {message: InstallSnapshot, count: 0}]
    - title: A follower falls behind
      text: s3 is about to crash. Then the client proposes four more changes.
      ask: Does the leader keep those entries until s3 is back?
      choices: ["Yes, s3 still needs them", "No"]
      answer: 2
      highlight: [{node: s3}]
      until: 280ms
      seconds: 12
      result: s1 and s2 committed the entries and compacted them. s3 may never return, and waiting for it would fill their disks.
      facts: [{entry: x=5, committed: 2}, {entry: x=3, ever_stored: 2}]
    - title: Catching up
      text: s3 is about to restart. It needs entry 5, which no server has any more.
      ask: What does the leader send?
      choices: [Entries that it rebuilds from its data, Its snapshot, Nothing; s3 has to be replaced]
      answer: 2
      highlight: [{message: InstallSnapshot}]
      until: 400ms
      seconds: 12
      result: The leader sent an **InstallSnapshot** message. s3 replaced its data with the snapshot, and has `x=5` without ever having seen that entry.
      facts: [{event: SnapshotInstalled, node: s3, index: 8}, {entry: x=5, ever_stored: 2}]
    - title: Back to normal
      text: A follower accepts an entry only if it has the one before it (lesson 11). For entry 9, that is entry 8, which is now in the snapshot.
      ask: Can s3 accept entry 9?
      choices: ["Yes", "No, it needs another snapshot"]
      answer: 1
      highlight: [{message: AppendEntries}]
      start: 425ms
      until: 470ms
      result: A snapshot records the index and term of its last entry, which is all that the consistency check needs.
      facts: [{entry: x=6, committed: 3}, {message: InstallSnapshot, count: 0}]
  challenge:
    title: Force a snapshot on s2
    text: |
      Make the leader send s2 a snapshot. The servers take one when they have applied index 4.

      Click a server to crash or restart it. Press Propose to add an entry, and Play to let time pass.
    start: 80ms
    allow: [propose, crash, partition, end]
    wait: 400ms
    wait_after: {propose: 25ms}
    goals:
      - text: s2 has installed a snapshot.
        check: [{event: SnapshotInstalled, node: s2}]
    hint: A leader sends a snapshot only if it has discarded an entry that the follower lacks.
    explanation: Crash s2 and propose four values. Once they are committed and compacted, restart s2. Docker's managers keep 500 entries beyond a snapshot, so that a short absence does not cost a full copy.
    solution:
      - {at: 80ms, crash: s2, for: 100ms}
      - {at: 90ms, propose: s1, value: x=1}
      - {at: 100ms, propose: s1, value: x=2}
      - {at: 110ms, propose: s1, value: x=3}
      - {at: 120ms, propose: s1, value: x=4}
    mistakes:
      - [{at: 80ms, crash: s2, for: 100ms}, {at: 90ms, propose: s1, value: x=1}]
      - [{at: 90ms, propose: s1, entries: 4}]
