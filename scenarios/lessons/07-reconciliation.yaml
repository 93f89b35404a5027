# Question: how does a swarm repair itself?
cluster: {managers: 1, workers: 3, probes: exact, nodes: {m1: {availability: drain}}}
services:
  web: {image: "web:1", deploy: {replicas: 6}}
duration: 75s
timeline:
  - {at: 5s, kill: web.1}
  - {at: 15s, crash: w1, for: 30s}
  - {at: 65s, scale: web, replicas: 8}
expect:
  - {service: web, running: 8}
  - {convergence: waived}

x-lesson:
  title: Reconciliation
  summary: How a swarm notices that reality differs from what you asked for, and repairs it.
  view: cluster
  hide: [lanes]
  terms:
    desired state: What you asked for, such as six replicas.
    actual state: What is really running.
    reconciliation: Comparing the two and acting on the difference, again and again.
    task: The order to run one container. It is never moved or restarted, only replaced.
    dispatcher: The part of the leader that receives the nodes' reports and heartbeats, and so notices failures.
    orchestrator: The part of the leader that compares the desired with the actual state, and creates or removes tasks.
    scheduler: The part of the leader that places each new task on a node.
    restart delay: The wait before a replacement task starts. The default is 5 seconds.
    heartbeat: A message with which a node tells the managers that it is alive, about every 5 seconds.
    drain: Move all tasks off a node and give it no new ones.
  steps:
    - title: Desired and actual
      text: |
        You do not tell a swarm to start containers. You declare a **desired state**, here six replicas of `web`. The leader's
        **orchestrator** compares it with the **actual state** and acts on any difference. This is **reconciliation**.

        Each replica is a **task**, the order to run one container. The manager m1 is **drained**, so it gets no tasks. The container of web.1 is about to be killed.
      ask: What does the swarm do?
      choices: [It restarts the same container, It waits for an operator, It creates a new task]
      answer: 3
      start: 4s
      until: 13s
      result: |
        The node reported the failure at once. A failed task never runs again, so the orchestrator created a new task with the same name.

        The new task waited for the **restart delay** of 5 s, which keeps a broken program from restarting in a tight loop.
      facts: [{event: RestartScheduled, name: web.1, delay: 5000000}, {service: web, running: 6}]
    - title: A node loses power
      text: Now w1 is about to lose power, together with its two containers. A dead node cannot report anything.
      ask: Five seconds later, how many replicas does the manager believe to be running?
      choices: [4, 6]
      answer: 2
      highlight: [{node: w1}]
      commands:
        - {node: m1, run: docker service ls}
      until: 20s
      seconds: 6
      result: |
        Four containers run, but `docker service ls` still shows 6/6.

        The manager cannot see the actual state. It only knows what the nodes last reported, and it reconciles against that.
      facts: [{service: web, running: 4}, {service: web, tasks: 6, state: running}, {node: w1, state: ready}]
    - title: Detecting the failure
      text: |
        Every node sends the manager a **heartbeat** about every 5 s. After three times that long without one, the **dispatcher**
        marks the node as `Down`, and the orchestrator replaces its tasks. The bar of w1 shows the time that is left.
      highlight: [{node: w1}]
      ask: How long after the power failure are six containers running again?
      choices: [About 6 seconds, About 20 seconds, About 2 minutes]
      answer: 2
      until: 40s
      seconds: 10
      result: |
        Most of the time went into noticing the failure. Then came the restart delay of 5 s, and the start of the containers on w2 and w3.

        A shorter timeout would repair faster, but it would also mistake more slow nodes for dead ones.

        The manager still counts eight running tasks, because w1's last report said that its two were running.
      facts: [{node: w1, state: down}, {service: web, running: 6, within: 17s..22s, after: crash}, {service: web, tasks: 8, state: running}]
    - title: The node returns
      text: w1 is about to come back, empty. w2 and w3 run three tasks each.
      ask: Does the swarm move tasks back to w1?
      choices: ["Yes, to even out the load", "No"]
      answer: 2
      until: 62s
      seconds: 7
      result: |
        Six replicas are desired and six are running, so there is nothing to reconcile. An even spread is not part of the
        desired state, and a swarm does not stop a healthy container to get one.
      facts: [{node: w1, state: ready}, {node: w1, running: 0}, {node: [w2, w3], running: 3}]
    - title: Changing the desired state
      text: We run `docker service scale web=8`. This command only changes a number in the service.
      ask: Where do the two new tasks go?
      choices: [Both to w1, To two different nodes, To random nodes]
      answer: 1
      commands:
        - {node: m1, run: docker service scale web=8, entry: scale}
        - {node: m1, run: docker service ls}
      until: 70s
      seconds: 6
      result: |
        The **scheduler** places each new task on the node with the fewest tasks of the service, which was w1 both times.

        Scaling and repairing are the same mechanism: desired and actual differ, and the orchestrator closes the gap.
      facts: [{node: w1, running: 2}, {service: web, running: 8}]
    - title: A failure without a leader
      scenario:
        cluster: {managers: 3, workers: 2, nodes: {m2..m3: {availability: drain}}}
        services: {web: {deploy: {replicas: 2}}}
        timeline:
          - {at: 5s, crash: m1}
          - {at: 6s, kill: web.1}
      text: |
        This swarm has three managers and two replicas. The leader, m1, is about to lose power. One second later, while there
        is no leader, the container of web.1 dies.
      ask: Who replaces it before the election?
      choices: [Its worker, One of the other managers, Nobody]
      answer: 3
      commands:
        - {node: m2, run: docker service ps web}
      start: 4s
      until: 14s
      result: |
        The dispatcher, the orchestrator and the scheduler run only on the leader, and a worker never creates a task.

        web.2 keeps running, but no manager knows that web.1 has died.
      facts: [{leader: none, from: 6s}, {service: web, running: 1, from: 7s}, {event: TaskChanged, count: 0}]
    - title: A new leader takes over
      text: m2 and m3 are about to elect a leader. Neither saw the container die, and m1's memory is lost.
      ask: Is web.1 replaced?
      choices: ["Yes", "No, it is too late"]
      answer: 1
      commands:
        - {node: m2, run: docker service ps web}
      until: 40s
      result: |
        1. The **dispatcher** noticed the failure when the worker reconnected and reported its tasks.
        2. The **orchestrator** compared two desired replicas with one actual, and created a task.
        3. The **scheduler** placed it.

        The leader needs only the current *state*, not the *changes* that it missed.
      facts:
        - {event: BecameLeader, count: 1}
        - {event: TaskChanged, now: FAILED}
        - {event: RestartScheduled, name: web.1, count: 1}
        - {service: web, running: 2}
  challenge:
    title: Rebalance without losing capacity
    text: |
      w1 was away for maintenance and is empty. Spread the six replicas evenly again, but never let fewer than six containers run.

      You can scale the service with + and −, drain or activate nodes, and kill containers. Press Play to let time pass.
    scenario:
      cluster: {nodes: {w1: {availability: drain}}}
      timeline: [{at: 4s, activate: w1}]
    start: 5s
    allow: [scale, drain, activate, kill]
    wait: 15s
    wait_after: {scale: 3s, drain: 3s}
    goals:
      - text: Each worker runs exactly two containers.
        check: [{node: [w1, w2, w3], running: 2}]
      - text: At least six containers were running at all times.
        check: [{service: web, running: 6.., from: 5s}]
    hint: New tasks go to the emptiest node. When you scale down, the swarm removes tasks from the fullest nodes.
    explanation: |
      Scale up to 8, wait until both new containers run on w1, and scale back to 6. The swarm removes one task each from w2 and w3.

      Now write the orchestrator yourself, in the [reconciler lab](lab.html#lab=reconciler) or with `swarmsim lab start reconciler`.
    solution:
      - {at: 5s, scale: web, replicas: 8}
      - {at: 10s, scale: web, replicas: 6}
    mistakes:
      - [{at: 5s, scale: web, replicas: 4}, {at: 10s, scale: web, replicas: 6}]
      - [{at: 5s, scale: web, replicas: 8}]
