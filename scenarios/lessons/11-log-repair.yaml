# Question: how does a leader find and repair logs that differ from its own?
# Source:   Raft paper, section 5.3 and Figure 7.
cluster:
  managers: [s1, s2, s3]
  probes: exact
  network: {latency: 10ms}
  raft: textbook
duration: 800ms
expect:
  - {leader: any}
  - {convergence: waived}
timeline: &story
  - {at: 1ms, propose: s1, value: x=0}
  - {at: 35ms, propose: s1, value: x=1}
  - {at: 80ms, partition: s1, for: 135ms}
  - {at: 82ms, propose: s1, value: x=2}
  - {at: 88ms, propose: s1, value: x=3}
  - {at: 100ms, campaign: s2}
  - {at: 145ms, propose: s2, value: x=4}
  - {at: 200ms, campaign: s3}

x-lesson:
  title: Log repair
  summary: The consistency check, with which a leader finds and replaces entries that differ from its own.
  view: raft
  hide: [indexes, lanes]
  terms:
    consistency check: A follower accepts entries only if it has the entry before them, with the same index and term.
    Log Matching: If two logs have an entry with the same index and term, they are identical up to that entry.
    next index: The next entry that the leader will send to a follower.
    match index: The last entry that the leader knows a follower to have.
  steps:
    - title: The consistency check
      text: |
        Every AppendEntries message names the entry just before the new ones, by index and term. A follower accepts the
        message only if its own log has that entry. This is the **consistency check**.

        s1 is about to send `x=1` for index 2, "after index 1, term 1".
      highlight: [{message: AppendEntries}, {index: 1}]
      start: 32ms
      until: 68ms
      result: |
        Both followers had an entry of term 1 at index 1, so they accepted.

        That entry passed the same check, as does every entry. So two logs that agree on the index and term of one
        entry are identical up to there. The paper calls this **Log Matching**.
      facts: [{entry: x=1, committed: 3}]
    - title: The logs drift apart
      text: s1 is about to be cut off, and accepts `x=2` and `x=3`. Meanwhile s2 is elected, adds its empty entry, and accepts `x=4`.
      ask: What will the logs hold at index 4?
      choices: [Two different entries, The same entry everywhere, Nothing until s1 is back]
      answer: 1
      highlight: [{index: 4}]
      start: 75ms
      until: 195ms
      seconds: 12
      result: |
        s1 has `x=3` from term 1 there, and the others have `x=4` from term 2. The logs are equally long, so length says nothing.

        Figure 7 of the paper shows more such logs: a follower can lack entries, have extra ones, or both.
      facts: [{entry: x=3, stored: 1, committed: 0}, {entry: x=4, committed: 2}]
    - title: A refusal
      text: |
        s3 is about to be elected, and s1 is reconnected. A new leader knows nothing about the other logs. It sets each
        **next index** (▲) to just after its own last entry, and sends its empty entry "after index 4, term 2".
      ask: Does s1 accept it?
      choices: ["Yes, it has an entry at index 4", "Yes, a follower always obeys the leader", "No, its entry at index 4 has another term"]
      answer: 3
      feedback: {1: The check compares the term as well as the index.}
      hide: [lanes]
      highlight: [{message: AppendEntries, node: s1}, {index: 4}]
      until: 236ms
      result: s1 follows s3 now, but its entry at index 4 is from term 1, so it refuses. s2 passed the check and has the new entry.
      facts: [{event: BecameLeader, node: s3, term: 3}, {event: SteppedDown, node: s1}, {entry: x=3, stored: 1}]
    - title: The repair
      text: After a refusal, the leader moves the next index back and tries again, until the check passes.
      ask: What happens to `x=2` and `x=3`?
      choices: [s3 adds them to its own log, s1 deletes them, s1 keeps them after the new entries]
      answer: 2
      hide: [lanes]
      highlight: [{message: AppendEntries, node: s1}, {index: 2}]
      until: 268ms
      result: |
        The logs agree at index 2. s1 deleted everything after it and took the leader's entries. A leader never changes its own log to match a follower.

        In Figure 2 of the paper, the next index goes back by one for each refusal. Here the refusal named term 1, so s3 skipped
        all of its own entries of later terms. Section 5.3 of the paper has a similar shortcut.
      facts: [{entry: x=2, stored: 0}, {entry: x=3, stored: 0}, {entry: x=4, committed: 3}]
    - title: Without the check
      scenario: {without: [log-matching], timeline: *story}
      text: Here is the same moment again, but now followers accept entries without comparing the previous one.
      ask: What is the value of x on s1 in the end?
      choices: ["4, as on the others", "1", "3"]
      answer: 3
      start: 195ms
      until: 268ms
      result: s1 put the new entry after its old ones, and applied them all. Its log differs at indexes 3 and 4, and nothing will ever repair that. It has `x=3` where the others have `x=4`.
      facts: [{entry: x=3, committed: 1}, {entry: x=4, committed: 2}, {violates: raft safety}]
  challenge:
    title: Save an entry
    text: |
      s1 accepted `x=9` and crashed before it could pass the entry on. Get it committed on all three servers, without proposing it again.

      Click a server to restart it or to time it out. Press Play to let time pass.
    scenario:
      timeline:
        - {at: 55ms, partition: s1, for: 20ms}
        - {at: 60ms, propose: s1, value: x=9}
        - {at: 70ms, crash: s1, name: s1-down}
    start: 80ms
    allow: [campaign, partition, drop_message, end]
    wait: 400ms
    goals:
      - text: "`x=9` is committed on all three servers."
        check: [{entry: x=9, committed: 3}]
    hint: Every log is made to match the leader's. Who has to lead?
    explanation: |
      Restart s1 and time it out before another server is elected. An uncommitted entry is kept if the next leader has it,
      and may be overwritten if not. So a client without an answer cannot know whether its change took effect.
    solution:
      - {at: 80ms, end: s1-down}
      - {at: 90ms, campaign: s1}
    mistakes:
      - [{at: 80ms, campaign: s2}, {at: 150ms, end: s1-down}]
