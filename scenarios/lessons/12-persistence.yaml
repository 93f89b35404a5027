# Question: what must a server keep on its disk, and why?
# Source:   Raft paper, Figure 2, persistent state.
cluster:
  managers: [s1, s2, s3]
  probes: exact
  network: {latency: 10ms}
  raft: textbook
duration: 900ms
expect:
  - {leader: any}
  - {convergence: waived}
timeline:
  - {at: 15ms, propose: s1, value: x=1}
  - {at: 80ms, crash: [s1, s2, s3], for: 40ms}
  - {at: 150ms, campaign: s2}

x-lesson:
  title: Persistence
  summary: Why a server writes its term, its vote and its log to disk before it answers.
  view: raft
  hide: [indexes, lanes]
  terms:
    persistent state: What a server keeps on its disk. In Raft, that is its term, its vote in that term, and its log.
    volatile state: What a server forgets in a crash, such as its role and the next indexes.
  steps:
    - title: A power failure
      text: |
        A crash erases a server's memory, but not its disk. Raft keeps three things there, its **persistent state**: the
        current term, the vote in that term, and the log.

        `x=1` is committed. Now all three servers are about to lose power at once, and restart.
      ask: What is lost?
      choices: ["`x=1`", Only who was the leader, The term]
      answer: 2
      start: 70ms
      until: 210ms
      seconds: 10
      result: |
        All three came back as followers, with their terms and logs, and elected s2. A role is **volatile state**.

        In the paper, the commit index is volatile too, and a server learns it again from the leader. These servers also save it, as etcd does.
      facts: [{event: HostStarted, count: 3}, {event: BecameLeader, node: s2, term: 2}, {entry: x=1, committed: 3}]
    - title: A vote on disk
      scenario:
        timeline: &second-candidate
          - {at: 15ms, crash: s1, for: 85ms}
          - {at: 30ms, campaign: s2}
          - {at: 45ms, partition: s2, direction: out}
          - {at: 65ms, crash: s3, for: 20ms}
          - {at: 115ms, campaign: s1}
      text: |
        In a fresh cluster, s1 is down. s2 wins term 2 with the vote of s3, but then its messages stop getting through.

        s3 crashes and restarts. Then s1 restarts too. It knows nothing of that election, and asks for votes in term 2.
      ask: Does s3 vote for s1?
      choices: ["Yes", "No"]
      answer: 2
      highlight: [{node: s3}]
      start: 25ms
      until: 140ms
      seconds: 14
      result: The disk of s3 says that it voted for s2 in term 2, so it refuses. One vote in each term has to mean one vote across restarts.
      facts: [{event: VoteRefused, node: s3, candidate: s1, term: 2}, {event: BecameLeader, count: 1}]
    - title: A forgotten vote
      scenario: {without: [persist-vote], timeline: *second-candidate}
      text: The same happens again, but now servers keep their vote only in memory. s3 has just voted for s2.
      ask: How many leaders will term 2 have?
      choices: [None, One, Two]
      answer: 3
      highlight: [{node: s3}]
      start: 60ms
      until: 140ms
      seconds: 10
      result: s3 forgot its vote and gave it again. s1 and s2 each counted a majority, and can now put different entries at the same index in the same term.
      facts: [{event: BecameLeader, node: s1, term: 2}, {event: SteppedDown, node: s2, count: 0}, {violates: raft safety}]
    - title: Write first, then answer
      scenario:
        timeline:
          - {at: 10ms, disk: [s2, s3], is: slow, by: 60ms}
          - {at: 15ms, propose: s1, value: x=2}
      text: The disks of s2 and s3 have become slow, and need 60 ms for each write. A message takes 10 ms. A client proposes `x=2`.
      ask: When can the client get its answer?
      choices: [After 80 ms, After 20 ms]
      answer: 1
      highlight: [{index: 1}]
      start: 12ms
      until: 100ms
      seconds: 10
      result: |
        The followers had the entry after 10 ms, but confirmed it only once it was on disk. The leader counts each
        confirmation as a copy, so a crash must not be able to take one back.
      facts: [{entry: x=2, committed: 1}]
  challenge:
    title: Lose a committed entry
    text: |
      These servers keep their logs only in memory. `x=1` is committed on all three. Make it vanish, and leave a working cluster behind.

      Click a server to crash or restart it. Press Play to let time pass.
    scenario:
      without: [persist-log]
      timeline: [{at: 15ms, propose: s1, value: x=1}]
    start: 80ms
    allow: [crash, campaign, end]
    wait: 800ms
    goals:
      - text: No log contains `x=1`.
        check: [{entry: x=1, stored: 0}]
      - text: The cluster has a leader, and a majority is running.
        check: [{leader: any}, {members: 2..}]
    hint: As long as one server remembers the entry, it can pass it on. A server that is down counts with the log that it had last.
    explanation: Crash all three servers, then restart them. Copies in memory protect against the loss of a minority, but not against a power failure in the whole room.
    solution:
      - {at: 80ms, crash: [s1, s2, s3], for: 40ms}
    mistakes:
      - [{at: 80ms, crash: s3, for: 40ms}]
      - [{at: 80ms, crash: [s1, s2, s3]}]
      - [{at: 80ms, crash: [s1, s2, s3], for: 40ms}, {at: 150ms, campaign: s2}, {at: 300ms, crash: [s1, s3]}]
