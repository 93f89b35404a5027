# Question: why does Raft need its rules about votes and commits?
# Source:   Raft paper, section 5.4 and Figure 8.
cluster:
  managers: [s1, s2, s3]
  probes: exact
  network: {latency: 10ms}
  raft: textbook
duration: 600ms
timeline:
  - {at: 20ms, partition: s3, for: 110ms}
  - {at: 30ms, propose: s1, value: x=1}
  - {at: 100ms, crash: s1}
  - {at: 145ms, campaign: s3, name: behind}
  - {at: 190ms, campaign: s2, name: complete}
expect:
  - {leader: s2}
  - {convergence: waived}

x-lesson:
  title: Why Raft's rules exist
  summary: Disable a rule and watch a committed entry get lost, as in Figure 8 of the Raft paper.
  view: raft
  hide: [indexes, lanes]
  terms:
    committed: Permanent. Every future leader must have the entry.
    safety: The promise that nothing wrong ever happens, such as losing a committed entry.
    up to date: Of two logs, the one whose last entry has the higher term. If the terms are equal, the longer one.
    voting rule: A server votes only for a candidate whose log is at least as up to date as its own.
    commit rule: A leader counts copies only for entries of its own term. Earlier entries are committed along with those.
  steps:
    - title: A candidate that is behind
      text: |
        Raft's main promise, its **safety**, is that a committed entry is never lost. Majorities are not enough for that. This lesson is about two more rules, and lessons 11 and 12 add the consistency check and the disk.

        s1 and s2 committed `x=1` while s3 was cut off. Then s1 crashed. Now we make s3 time out. It has never seen `x=1`.
      ask: Does s2 vote for s3?
      choices: ["Yes, because s3 asks first", "No, because the log of s3 is behind"]
      answer: 2
      start: 135ms
      until: 175ms
      seconds: 6
      result: |
        This is the **voting rule**: a server votes only for a candidate whose log is at least as **up to date** as its own.
        The log whose last entry has the higher term is more up to date. If the terms are equal, the longer log is.

        A committed entry is on a majority, and any two majorities share a server. That server refuses.
      facts: [{entry: x=1, stored: 2, committed: 1..}, {event: VoteRefused, node: s2, candidate: s3}, {leader: none}]
    - title: "Figure 8: two unfinished entries"
      scenario:
        without: [commit-own-term, empty-entry]
        cluster: &five {managers: [s1, s2, s3, s4, s5]}
        timeline: &figure-8
          # As in the figure, index 1 is from term 1, and s1 leads term 2.
          - &p1 {at: 5ms, propose: s1, value: x=0}
          - &p2 {at: 60ms, stop_engine: s1, for: 10ms}
          - &p3 {at: 80ms, campaign: s1}
          - &a1 {at: 120ms, partition: s1, peers: [s3, s4, s5], for: 40ms}
          - &a2 {at: 130ms, propose: s1, value: x=1}
          - &a3 {at: 155ms, crash: s1, how: process, for: 85ms}
          - &b1 {at: 170ms, campaign: s5}
          - &b2 {at: 204ms, partition: s5, for: 20ms}
          - &b3 {at: 205ms, propose: s5, value: x=2}
          - &b4 {at: 220ms, crash: s5, how: process, for: 150ms}
          - &c1 {at: 250ms, campaign: s1}
          - &c2 {at: 280ms, campaign: s1}
          - &c3 {at: 335ms, partition: s1, direction: out}
          - &d1 {at: 360ms, crash: s1}
          - &d2 {at: 380ms, campaign: s5}
          - &d3 {at: 410ms, campaign: s5}
      text: |
        The **commit rule** says: a leader counts copies only for entries of its own term. Why? We disable it, and also the
        empty entry that a new leader normally adds. This story is Figure 8 of the Raft paper.

        Three links of s1 fail, so `x=1` reaches only s2. Then s1 crashes. s5 is elected by s3 and s4, and is cut off just as
        it accepts `x=2`. It crashes too.
      highlight: [{index: 2}]
      start: 110ms
      until: 235ms
      seconds: 14
      result: |
        Index 2 now holds `x=1` from term 2 on s1 and s2, and `x=2` from term 3 on s5. Neither entry is committed, so
        nothing is wrong yet.
      facts: [{entry: x=1, stored: 2, committed: 0}, {entry: x=2, stored: 1}, {event: BecameLeader, node: s5, term: 3}]
    - title: "Figure 8: committing by counting"
      text: |
        s1 restarts and wins the election of term 4. It continues to copy its old entry `x=1`.

        Without the commit rule, a leader commits any entry as soon as a majority has it. Just then, the links of s1 fail
        again, so it cannot tell the others.
      highlight: [{index: 2}]
      hide: [indexes, violations, lanes]
      until: 355ms
      seconds: 12
      result: Four of the five servers have `x=1`, and s1 has marked it as committed. It has applied the entry to its data, and may tell any client that the change is permanent.
      facts: [{event: BecameLeader, node: s1, term: 4}, {entry: x=1, stored: 4, committed: 1}]
    - title: "Figure 8: s5 returns"
      text: |
        s1 is about to crash for good. s5 restarts and asks for votes. Its log ends with `x=2` from term 3, and the other
        logs end with `x=1` from term 2. The voting rule is still in force.
      ask: Can s5 win an election?
      choices: ["No, because it lacks a committed entry", "Yes, because its last entry has a higher term"]
      answer: 2
      until: 520ms
      seconds: 14
      result: |
        s5 lost term 4, in which the others had already voted, but it won term 5. By the voting rule, its log is the most up to date.

        It then overwrote `x=1` on s2, s3 and s4. **A committed entry is lost.** Being on a majority was not enough.
      facts: [{event: BecameLeader, node: s5, term: 5}, {entry: x=1, stored: 1}, {entry: x=2, stored: 4}, {violates: raft safety}]
    - title: The commit rule
      scenario: {without: [empty-entry], cluster: *five, timeline: *figure-8}
      text: |
        Now we enable the **commit rule**: a leader counts copies only for entries of its own term. Earlier entries are
        committed along with those.

        The same failures happen again. We join the story as s1 is about to win term 4.
      ask: What is different this time?
      choices: [s5 cannot win, "`x=1` is overwritten, but it was never committed", "`x=1` survives"]
      answer: 2
      highlight: [{index: 2}]
      start: 275ms
      until: 520ms
      seconds: 16
      result: |
        `x=1` is overwritten again, but no server ever called it committed, so no promise is broken. The commit rule alone
        keeps Raft safe.
      facts: [{event: BecameLeader, node: s5, term: 5}, {entry: x=1, stored: 1, committed: 0}]
    - title: "Figure 8: an entry of the new term"
      scenario:
        without: [empty-entry]
        cluster: *five
        timeline: [*p1, *p2, *p3, *a1, *a2, *a3, *b1, *b2, *b3, *b4, *c1, *c2, {at: 302ms, propose: s1, value: x=3}, *c3, *d1, *d2, *d3]
      text: This is the other ending, panel (e) of the figure. Before s1 crashes, it also copies `x=3`, an entry of its own term 4, to a majority.
      ask: Can s5 win this time?
      choices: ["No", "Yes"]
      answer: 1
      highlight: [{index: 3}]
      start: 295ms
      until: 440ms
      seconds: 14
      result: |
        Committing `x=3` also committed `x=1`. Three voters now have a log that ends in term 4, so they refuse s5.

        A new leader normally adds an empty entry instead of waiting for a client. Safety does not need that. It lets the
        leader commit old entries at once, and so learn which are committed (section 8 of the paper).
      facts: [{entry: x=1, stored: 4, committed: 1}, {event: VoteRefused, candidate: s5, term: 5, count: 3}, {leader: none}]
  challenge:
    title: Break Raft
    text: |
      In this cluster the voting rule is disabled: servers vote without comparing logs. Show why the rule is needed.

      Click a server to cut it off, reconnect it, time it out or propose a value. Press Play to let time pass.
    scenario: {without: [up-to-date]}
    start: 100ms
    allow: [propose, partition, crash, campaign, drop_message, end]
    wait: 500ms
    wait_before: {end: 50ms, campaign: 20ms}
    goals:
      - text: Raft's safety is violated, because a leader lacks a committed entry.
        check: [{violates: raft safety}]
    hint: First commit a value that one server does not get. Then make that server the leader before it can catch up.
    explanation: |
      Isolate s3 and propose a value to s1, which commits it with s2. Reconnect s3 and time it out at once. Without the
      voting rule it is elected, although it lacks the committed entry.
    solution:
      - {at: 100ms, partition: s3, for: 80ms}
      - {at: 110ms, propose: s1, value: x=1}
      - {at: 180ms, campaign: s3}
    mistakes:
      - [{at: 100ms, propose: s1, value: x=1}, {at: 180ms, campaign: s3}]
      - [{at: 100ms, partition: s1}, {at: 110ms, propose: s1, value: x=1}, {at: 180ms, campaign: s3}]
