# Question: how do separate hosts become a swarm?
cluster: {managers: [m1], workers: [w1, w2, w3], swarm: none, probes: exact}
duration: 70s
timeline:
  - {at: 1s, init_swarm: m1}
  - {at: 5s, join_token: worker, name: w1}
  - {at: 6s, join: w1, name: first-join}
  - {at: 10s, join_token: worker, rotate: true, name: new-token}
  - {at: 11s, join: w2, token: w1, refused: A valid join token is necessary, name: refused-join}
  - {at: 25s, join: [w2, w3], name: second-join}
  - {at: 30s, promote: w1}
  - {at: 40s, crash: w1}
expect:
  - {leader: none}
  - {convergence: waived}

x-lesson:
  title: Forming a swarm
  summary: Join tokens, certificates, and how nodes change their role or leave.
  view: cluster
  hide: [indexes, lanes]
  terms:
    Docker: A program that runs other programs in containers.
    image: A program, packaged with all files that it needs.
    container: A running copy of an image, kept apart from the other programs on its host.
    port: The number at which a program on a host accepts network connections.
    swarm: A group of Docker hosts that act as one cluster.
    swarm mode: The part of Docker that runs a swarm. It is off until a host creates or joins one.
    node: A host that belongs to a swarm.
    manager: A node that stores the swarm's state with Raft. One manager is the leader.
    worker: A node that runs containers but has no vote in Raft.
    certificate: A signed document that states a node's identity and role.
    certificate authority: The signer of all certificates of a swarm. Every manager has its key, and the leader does the signing.
    join token: A password with which a host gets its first certificate.
    task: The order to run one container on a node.
    gossip: A way to spread news, in which each node tells a few others.
    quorum: More than half of the managers.
  steps:
    - title: Docker in four words
      intro: true
      text: |
        The next lessons are about a system that is built on Raft. They use four words:

        - An **image** is a program, packaged with all files that it needs.
        - A **container** is a running copy of an image, kept apart from the other programs on its computer.
        - **Docker** is the program that starts and stops containers on one computer, or host.
        - A **port** is the number at which a program accepts network connections, such as 80 for a web server.
      commands:
        - {node: m1, run: docker node ls}
      until: 500ms
      seconds: 1
      result: Each box is a host that runs Docker. If one fails, no other host takes over. **Swarm mode** changes that, but it is still off, so Docker refuses the command.
      facts: [{leader: none}]
    - title: The first node
      text: |
        These four hosts run Docker but know nothing of each other. A **swarm** joins hosts into one cluster, in which each
        is a **node**. **Managers** store the swarm's state with Raft. **Workers** only run containers.

        We run `docker swarm init` on m1, which turns on swarm mode.
      ask: m1 is the only manager. Can it become the Raft leader?
      choices: ["Yes", "No, Raft needs at least three servers"]
      answer: 1
      commands:
        - {node: m1, run: docker swarm init, entry: init_swarm}
        - {node: m1, run: docker node ls}
      until: 4s
      seconds: 4
      result: |
        One vote is a majority of one, so m1 elected itself.

        The managers are also the **certificate authority**: they sign a **certificate** for every node, which states its
        identity and role.
      facts: [{event: BecameLeader, node: m1}, {members: 1}]
    - title: Joining with a token
      text: |
        A new host has no certificate yet. To get one it needs a **join token**, which an operator copies from a manager.
        There is one token for workers and one for managers.

        We run `docker swarm join` on w1 with the worker token.
      commands:
        - {node: m1, run: docker swarm join-token -q worker, entry: w1}
        - {node: w1, run: docker swarm join --token TOKEN m1, entry: first-join}
        - {node: m1, run: docker node ls}
      until: 9s
      seconds: 4
      result: |
        After `SWMTKN-1`, the token has two parts. A fingerprint of the certificate authority proves to w1 that this is the right swarm.
        A secret proves to m1 that w1 was invited.

        m1 signed a worker certificate, with which w1 opens an encrypted connection.
      facts: [{node: w1, state: ready}, {members: 1}]
    - title: A leaked token
      text: |
        Someone has posted the worker token in public, so we **rotate** it: the swarm replaces it with a new one.

        w1 has joined with the old token, and w2 is about to try the same.
      ask: What is the effect of the rotation?
      choices: [w1 is thrown out and w2 is refused, w1 stays and w2 joins, w1 stays and w2 is refused]
      answer: 3
      commands:
        - {node: m1, run: docker swarm join-token --rotate -q worker, entry: new-token}
        - {node: w2, run: docker swarm join --token OLD_TOKEN m1, entry: refused-join}
      until: 24s
      seconds: 6
      result: |
        w1 is not affected. A node needs the token only once, and uses its certificate from then on. To get rid of a node,
        you have to remove it.
      facts: [{node: w1, state: ready, from: 9s}, {event: NodeChanged, node: w2, count: 0}, {event: StepAnswered, entry: refused-join}]
    - title: Promotion
      text: w2 and w3 join with the new token. Then we **promote** w1 from worker to manager with `docker node promote w1`.
      ask: What does w1 need in order to act as a manager?
      choices: [A new certificate, The manager token, A restart]
      answer: 1
      commands:
        - {node: m1, run: docker node promote w1, entry: promote}
        - {node: m1, run: docker node ls}
      until: 36s
      seconds: 7
      result: |
        The role is part of the certificate, so w1 asked for a new one. With that it joined the Raft group and received
        a copy of the swarm's state. The swarm now has two managers.
      facts: [{event: RoleTaken, node: w1, role: MANAGER}, {members: 2}, {event: HostStarted, count: 0}]
    - title: Are two managers safer than one?
      text: w1, the new manager, is about to lose power. The leader, m1, stays healthy.
      ask: Does the swarm still have a leader afterwards?
      choices: ["Yes, m1 stays the leader", "No"]
      answer: 2
      view: raft
      commands:
        - {node: m1, run: docker node ls}
      until: 65s
      result: |
        A leader needs a **quorum**: more than half of the managers. With two managers, that is both. When m1 stopped hearing
        from w1, it stepped down.

        Two managers are less reliable than one, because either failure blocks all changes.
      facts: [{event: SteppedDown, node: m1}, {leader: none}]
    - title: Asking a worker
      scenario:
        cluster: {managers: [m1, m2, m3], workers: [w1], swarm: null}
        services: {web: {image: "web:1"}}
        timeline:
          - {at: 3s, leave: m3, refused: participating as a manager, name: refused-leave}
          - {at: 5s, demote: m3}
          - {at: 21s, leave: m3, name: worker-leaves}
          - {at: 46s, remove_node: m3}
          - {at: 48s, promote: w1}
          - {at: 56s, create: web}
      text: Here is a healthy swarm with three managers. We type `docker node ls` on the worker w1.
      ask: What does w1 do?
      choices: [It lists all nodes, It asks a manager, It refuses]
      answer: 3
      commands:
        - {node: w1, run: docker node ls}
      until: 2s
      seconds: 2
      result: |
        A worker has no copy of the swarm's state, and its certificate does not allow it to read or change that state.
        Run `docker node` and `docker service` commands on any manager.
      facts: [{node: w1, state: ready}, {members: 3}]
    - title: A manager tries to leave
      text: We want to retire the manager m3, and type `docker swarm leave` on it.
      ask: Does m3 leave?
      choices: ["Yes", "No"]
      answer: 2
      commands:
        - {node: m3, run: docker swarm leave, entry: refused-leave}
      until: 4s
      seconds: 2
      result: A manager that simply left would still count as a member of Raft, like one that has crashed. It would count towards the size of the quorum, but never vote.
      facts: [{members: 3, of: 3}]
    - title: Demoting and leaving
      text: So we first **demote** m3 to a worker, which takes it out of Raft. Then it can **leave**.
      ask: Is m3 still listed afterwards?
      choices: ["Yes", "No"]
      answer: 1
      commands:
        - {node: m1, run: docker node demote m3, entry: demote}
        - {node: m3, run: docker swarm leave, entry: worker-leaves}
        - {node: m1, run: docker node ls}
      until: 45s
      result: A node that leaves does not tell the managers. They only notice its silence, and mark it as `Down`.
      facts: [{members: 2, of: 2}, {node: m3, state: down}]
    - title: Cleaning up
      text: We **remove** m3 from the list. Two managers cannot survive a failure, so we also promote w1.
      commands:
        - {node: m1, run: docker node rm m3, entry: remove_node}
        - {node: m1, run: docker node promote w1, entry: promote}
        - {node: m1, run: docker node ls}
      until: 55s
      seconds: 4
      result: The swarm has three managers again. To come back, m3 would need a join token and a new certificate.
      facts: [{members: 3, of: 3}]
    - title: Who runs the containers?
      text: All three nodes are managers now. We create a service with one **task**, the order to run one container.
      ask: Does the container start without a worker?
      choices: ["Yes, on a manager", "No, it waits for a worker"]
      answer: 1
      commands:
        - {node: m1, run: "docker service create --name web web:1", entry: create}
        - {node: m1, run: docker service ps web}
      until: 60s
      seconds: 4
      result: |
        By default, managers run containers too. Lessons 6 and 7 **drain** their managers, so that only workers get tasks.

        Nodes tell each other the addresses of their containers by **gossip**, without Raft. Lesson 9 explains how.
      facts: [{members: 3, of: 3}, {service: web, running: 1}]
  challenge:
    title: Survive the loss of m1
    text: |
      This swarm has one manager and three workers. Prepare it so that it survives the loss of m1. Then crash m1 to prove it.

      Click a node to promote or crash it. Press Play to let time pass.
    scenario: {cluster: {swarm: null}}
    start: 1s
    allow: [promote, demote, crash]
    wait: 60s
    wait_after: {promote: 5s, demote: 15s}
    goals:
      - text: m1 has crashed.
        check: [{event: HostCrashed, node: m1}]
      - text: Another node is the leader.
        check: [{leader: [w1, w2, w3]}]
    hint: The managers that are left must be more than half of all managers.
    explanation: Promote two workers, wait until they are managers, and crash m1. Two of three managers are a quorum and elect a new leader.
    solution:
      - {at: 1s, promote: w1}
      - {at: 3s, promote: w2}
      - {at: 8s, crash: m1}
    mistakes:
      - [{at: 1s, promote: w1}, {at: 8s, crash: m1}]
      - [{at: 1s, promote: w1}, {at: 3s, promote: w2}]
