# Question: how does a cluster choose a leader?
cluster:
  managers: 5
  probes: exact
  raft: {rules: textbook, elected: false}
duration: 1s
timeline:
  - {at: 0s, set_timer: m1, left: 50ms}
  - {at: 200ms, crash: m1, for: 500ms, name: leader-down}
  - {at: 200ms, crash: m5, name: follower-down}
  - {at: 200ms, set_timer: m4, left: 120ms, name: m4-first}
expect:
  - {leader: any}
  - {convergence: waived}

x-lesson:
  title: Elections
  summary: How five servers agree on one leader, and what they do when it fails.
  view: raft
  hide: [logs, lanes]
  terms:
    server: One of the computers that run Raft. In a Docker swarm, these are the managers.
    leader: The one server that accepts changes and passes them to the others.
    follower: A server that listens to a leader.
    candidate: A server that is asking for votes.
    heartbeat: A message with which the leader shows that it is alive.
    election timer: A countdown on each follower. Every heartbeat restarts it.
    term: A numbered period that begins with an election and has at most one leader.
    majority: More than half of all servers, including those that are down.
  steps:
    - title: Five servers and no leader
      intro: true
      hide: [terms, logs, lanes]
      text: |
        These five **servers** must keep identical copies of some data, even if a few of them fail. **Raft** is the
        algorithm that makes this work. First, they need one server to decide the order of all changes: a **leader**.

        They all start as **followers**. The ring around each is its **election timer**. Watch the one of m1 run out.
      highlight: [{node: m1}]
      until: 85ms
      result: |
        m1 had heard from no leader, so it became a **candidate** and asked the others to vote for it. They did, and now it leads.
      facts: [{event: BecameCandidate, count: 1}, {event: BecameLeader, node: m1}]
    - title: One leader, four followers
      hide: [terms, logs, lanes]
      text: The timers of the four followers keep running. Why does none of them start another election? Watch the rings as messages arrive.
      highlight: [{message: Heartbeat}]
      until: 190ms
      result: |
        Every 50 ms the leader sends each follower a **heartbeat**, a message that means "I am still here".

        Each heartbeat restarts the follower's timer. As long as heartbeats arrive, no timer runs out.
      facts: [{leader: m1}, {event: BecameCandidate, count: 0}]
    - title: The leader crashes
      hide: [terms, logs, lanes]
      text: The leader is about to lose power, and so is m5. They have no time to send a last message.
      ask: How do the followers find out?
      choices: [They only notice that the heartbeats have stopped, The network tells them at once, An operator must tell them]
      answer: 1
      until: 300ms
      seconds: 5
      result: |
        Nothing tells them. So far they still think that m1 leads, but no heartbeat restarts their timers any more.

        A follower cannot tell a crashed leader from a slow one or from a broken cable. Silence is all it has to go on.
      facts: [{leader: none}, {event: BecameCandidate, count: 0}]
    - title: An election
      text: |
        When its timer runs out, a follower becomes a **candidate**. It starts a new **term**, a numbered period with at
        most one leader. It votes for itself and asks the others for their votes.

        Each timer has a random length between 150 and 300 ms, so one server is usually well ahead.
      ask: Three of the five servers are running. How many votes does a candidate need, counting its own?
      choices: [1, 2, 3, 5]
      answer: 3
      feedback: {2: Two are a majority of the running servers. But nobody can tell whether the others are down or holding their own election.}
      until: 450ms
      seconds: 10
      result: |
        m4 timed out first and became the leader of term 2 as soon as it had three votes.

        Three is a **majority**: more than half of all five servers, whether they are running or not. Each server has one
        vote in each term, so two candidates can never both get a majority.
      facts: [{event: BecameCandidate, count: 1}, {event: BecameLeader, node: m4, term: 2}]
    - title: The old leader returns
      text: m1 is about to restart. Its disk says that the current term is 1, the term in which it was the leader.
      ask: What does m1 do?
      choices: [It follows m4, It takes the leadership back, It forces a new election]
      answer: 1
      highlight: [{node: m1}]
      start: 650ms
      until: 850ms
      result: |
        A server always restarts as a follower. Every message carries the sender's term, and m4's next message says 2.

        A server that sees a higher term adopts it. This is how Raft tells current information from outdated information.
      facts: [{event: BecameFollower, node: m1, term: 2, leader: m4}, {event: BecameCandidate, count: 0}]
    - title: A split vote
      scenario:
        cluster: &elected {raft: {elected: true}}
        timeline:
          - {at: 20ms, crash: [m1, m5]}
          - {at: 100ms, campaign: [m2, m3]}
      start: 80ms
      text: Here is a fresh cluster in which m1 and m5 are down. This time we make m2 and m3 time out at the same instant.
      ask: Who wins this election?
      choices: [The candidate that gets the vote of m4, Nobody, Both candidates]
      answer: 2
      until: 160ms
      result: |
        Both candidates voted for themselves, and m4 voted for the one whose request arrived first. Two votes against one
        is not enough: the majority of five is still three.

        This is a **split vote**. Term 2 will never have a leader.
      facts: [{event: BecameCandidate, term: 2, count: 2}, {event: VoteGranted, node: m4, count: 1}, {leader: none}]
    - title: Trying again
      text: Candidates have election timers too. When one runs out, the server starts another election in the next term.
      ask: What keeps the vote from being split again and again?
      choices: [The timers have random lengths, The server with the lowest name wins a tie, The majority gets smaller]
      answer: 1
      until: 580ms
      seconds: 12
      result: |
        By bad luck, two timers ran out almost together, and term 3 was split too. But each election picks new random
        timeouts, so one server soon asks well before the others. m2 won term 4.

        Docker's managers hold the same elections with much longer timeouts, of 10 to 20 seconds.
      facts: [{event: BecameCandidate, term: 3, count: 2}, {event: BecameLeader, count: 1}, {event: BecameLeader, node: m2, term: 4}]
  challenge:
    title: Elect m3
    text: |
      Make m3 win an election without crashing a server, and without the help of m1 and m2.

      Click a server to time it out. Click the line between two servers to cut that link. Press Play to let time pass.
    scenario: {cluster: *elected}
    start: 100ms
    allow: [campaign, partition, drop_message, end]
    wait: 300ms
    wait_before: {end: 50ms}
    goals:
      - text: m3 wins an election.
        check: [{event: BecameLeader, node: m3}]
      - text: Neither m1 nor m2 ever votes for m3.
        check:
          - {event: VoteGranted, node: m1, candidate: m3, count: 0}
          - {event: VoteGranted, node: m2, candidate: m3, count: 0}
    hint: A server cannot vote for a candidate whose request never arrives. Which three votes are left?
    explanation: |
      Cut the links from m3 to m1 and to m2, then time m3 out. The votes of m3, m4 and m5 are a majority, so a candidate
      needs neither all servers nor the old leader's consent.

      m3 does not lead for long. While the links are cut, m1 and m2 get no heartbeats from it and start new elections.
    solution:
      - {at: 100ms, partition: m3, peers: [m1, m2]}
      - {at: 110ms, campaign: m3}
    mistakes:
      - [{at: 100ms, campaign: m3}]
      - [{at: 100ms, partition: m3}, {at: 110ms, campaign: m3}]
