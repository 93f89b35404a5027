# Question: how does a new leader know what the old leader left unfinished?
cluster: {managers: 3, workers: 3, probes: exact, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "web:1", deploy: {replicas: 3, update_config: {delay: 10s}}}
duration: 70s
timeline: &killed
  - {at: 5s, kill: web.1}
  - {at: 7s, crash: m1}
expect:
  - {service: web, running: 3}

x-lesson:
  title: Level-triggered reconciliation
  summary: Why a new leader rereads the whole state, instead of waiting for events.
  view: cluster
  hide: [lanes]
  terms:
    level-triggered: Acting on how things are now, whether or not you saw them change.
    edge-triggered: Acting only when you see a change. If you miss it, you never act.
    store: The services, tasks and nodes. Raft keeps a copy on every manager.
    event: The notice that something in the store has just changed.
    orchestrator: The part of the leader that compares the desired with the actual state, and creates or removes tasks.
    restart delay: The wait before a replacement task starts. The default is 5 seconds.
    resync: A new leader's comparison of every service in the store with its tasks.
  steps:
    - title: A repair is interrupted
      text: |
        The container of web.1 is about to be killed. The **orchestrator** on the leader, m1, creates a replacement in the
        **store**, and sets a timer for the **restart delay** of 5 s.

        Two seconds later, m1 loses power. The timer was only in its memory.
      ask: Does the replacement ever start?
      choices: ["Yes, after the election", "Yes, on time", "No"]
      answer: 1
      start: 4s
      until: 40s
      seconds: 12
      result: |
        The new leader began with a **resync**: it read every service and task in the store. It found a task that was still
        waiting, and started it.

        Swarm is **level-triggered**: it acts on how things are now, whether or not it saw them change. A thermostat works
        like that. It heats because the room is cold, even if it was switched off while the room cooled.
      facts: [{event: BecameLeader, count: 1}, {service: web, running: 2, from: 6s, until: 15s}, {service: web, running: 3}]
    - title: A leader that only reacts
      scenario: {without: [resync], timeline: *killed}
      text: |
        The opposite is **edge-triggered**: acting only on an **event**, the notice that something has just changed. That looks
        cheaper, so let us disable the resync. The same container dies, and the same leader loses power.
      ask: How many of the three replicas run a minute later?
      choices: [Three, None, Two]
      answer: 3
      commands:
        - {node: m2, run: docker service ls}
      start: 4s
      until: 70s
      seconds: 12
      result: |
        The failure of web.1 was an event, but it went to m1. The new leader's store shows that a replica is missing, yet
        nothing changes, so its orchestrator never looks. The replacement waits for a timer that no longer exists.
      facts: [{event: BecameLeader, count: 1}, {service: web, running: 2, from: 6s}, {event: RestartScheduled, count: 1}]
    - title: An update is interrupted
      scenario:
        without: [resync]
        timeline: &interrupted
          - {at: 5s, update: web, image: "web:2"}
          - {at: 13s, crash: m1}
      text: |
        The resync is still disabled. We update `web` to the image `web:2`, one task at a time, with 10 s between them. The
        leader loses power after the first task.
      ask: What does the new leader do with the update?
      choices: [It finishes it, Nothing, It rolls it back]
      answer: 2
      commands:
        - {node: m2, run: docker service ps web}
      start: 4s
      until: 70s
      seconds: 12
      result: The command was an event too, and only m1 acted on it. The service still says "updating", and two of its three containers keep running `web:1`.
      facts: [{event: BecameLeader, count: 1}, {service: web, update: updating}, {image: "web:1", running: 2}, {image: "web:2", running: 1}]
    - title: The same update in a real swarm
      scenario: {timeline: *interrupted}
      text: Here is the same update and the same power failure, with the resync. Nobody tells the new leader how far m1 got.
      ask: How many tasks does the new leader replace?
      choices: [All three, Two]
      answer: 2
      start: 13s
      until: 70s
      seconds: 12
      result: |
        The service asks for `web:2`, and two tasks had `web:1`. That difference is all that the new leader needed to know.

        Swarm does use events, because they make it react quickly. The resync makes it safe to lose them with a leader.
      facts: [{service: web, update: completed}, {image: "web:2", running: 3}, {event: ContainerStarted, count: 2}]
  challenge:
    title: Lose a replica
    text: |
      This swarm has no resync. Leave `web` with fewer than three containers for good, although the swarm has a leader and
      all its workers.

      Click a container to kill it, or a node to crash it. Press Play to let time pass.
    scenario: {without: [resync]}
    start: 5s
    allow: [kill, crash]
    wait: 60s
    wait_after: {kill: 1s}
    goals:
      - text: The swarm has a leader, and no worker has crashed.
        check:
          - {leader: any}
          - {event: HostCrashed, node: w1, count: 0}
          - {event: HostCrashed, node: w2, count: 0}
          - {event: HostCrashed, node: w3, count: 0}
      - text: A minute after your last action, a replica is still missing.
        check: [{service: web, running: ..2}]
    hint: The order matters. A worker repeats its report until a leader has stored it, so the old leader must get the news.
    explanation: |
      Kill a container, and crash the leader during the restart delay of 5 s. The event is used up, and the timer is lost.

      If the leader crashes first, the worker reports the failure to the next leader. That is a new event, so even an
      edge-triggered orchestrator repairs it.
    solution:
      - {at: 5s, kill: web.2}
      - {at: 7s, crash: m1}
    mistakes:
      - [{at: 5s, crash: m1}, {at: 6s, kill: web.2}]
      - [{at: 5s, kill: web.2}, {at: 7s, crash: m2}]
      - [{at: 5s, crash: m1}, {at: 5s, crash: m2}, {at: 6s, kill: web.2}]
