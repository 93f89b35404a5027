# Question: how does every node know where to send a request?
cluster: {managers: 1, workers: 4, probes: exact, nodes: {m1: {availability: drain}, w1..w2: {labels: {web: "true"}}}}
services:
  web: {image: "web:1", ports: ["8080:80"], deploy: {replicas: 2, placement: {constraints: [node.labels.web==true]}}}
duration: 60s
timeline: &story
  - {at: 5s, request: web, rate: 10/s, to: w4, for: 3s, name: first-client}
  - {at: 10s, partition: w3, peers: w4, for: 14s}
  - {at: 25s, crash: w1}
  - {at: 25s, request: web, rate: 10/s, to: w4, for: 25s, name: second-client}
expect:
  - {service: web, running: 2}
  - {convergence: waived}

x-lesson:
  title: Gossip and the routing mesh
  summary: How nodes spread news and detect failures without asking a manager.
  view: gossip
  hide: [lanes]
  terms:
    routing mesh: Every node accepts requests on a published port and forwards them to a container of the service.
    gossip: Spreading news by passing it to a few random nodes, which pass it on.
    probe: A ping with which one node tests whether another is alive.
    indirect probe: Asking other nodes to ping a node that did not reply.
    suspect: A node that failed a probe. It is declared dead unless it objects in time.
    dispatcher: The part of the leading manager that receives the nodes' heartbeats, on port 2377.
  steps:
    - title: Spreading the news
      scenario: {cluster: {workers: 19}, services: {web: {deploy: {replicas: 1}}}}
      hide: [probes, detectors, lanes]
      text: |
        In this swarm of 20 nodes, a container of `web` is about to start. Every node needs to know its address, but the
        manager does not announce it.

        Instead, nodes use **gossip**: five times a second, a node that has news passes it to a few random nodes, which pass it on.
      start: 2600ms
      until: 3100ms
      seconds: 10
      result: |
        In less than half a second, every node knew of the container.

        The number of informed nodes multiplies with each round, so gossip stays fast in large clusters, and no single node has to tell everyone.
      facts: [{event: ContainerStarted, count: 1}, {event: EndpointLearned, count: 20}]
    - title: The routing mesh
      scenario: {timeline: *story}
      hide: [probes, detectors, lanes]
      start: 4500ms
      text: This smaller swarm runs `web` on w1 and w2, and publishes port 8080. A client is about to send requests to that port on w4, which runs no container of `web`.
      ask: What happens to the requests?
      choices: [They are refused, w4 forwards them to w1 and w2, w4 asks the manager where to send them]
      answer: 2
      until: 7500ms
      seconds: 5
      result: |
        All requests are served. This is the **routing mesh**: every node accepts requests on a published port and forwards
        them, in turn, to the containers that it has heard of through gossip.
      facts: [{service: web, lost: 0}, {node: w4, running: 0}, {event: ClientStarted}]
    - title: One broken link
      text: |
        Gossip also detects failures. Once a second, each node **probes** one other node: it sends a ping and expects a reply.

        The link between w3 and w4 has just broken. Both nodes are healthy.
      ask: Does w4 declare w3 dead?
      choices: ["Yes, as soon as a ping gets no reply", "No"]
      answer: 2
      start: 10s
      until: 17s
      seconds: 14
      result: |
        When a ping gets no reply, the node asks up to three others to ping for it. These **indirect probes** got through,
        so one bad link did not make a healthy node look dead.
      facts: [{event: PeerSuspected, count: 0}, {event: PeerDeclaredDead, count: 0}, {message: IndirectPing}]
    - title: A node dies
      text: |
        The link is repaired. Now w1 loses power while a client sends requests to w4.

        Two detectors are watching: gossip, and the manager's **dispatcher**, which waits about 15 s for a node's heartbeat.
      ask: Which one notices first?
      choices: [Gossip, The dispatcher]
      answer: 1
      start: 24500ms
      until: 33s
      seconds: 12
      result: |
        w1 failed a probe and became a **suspect**. A live node would have objected. w1 did not, so after a few seconds it was
        declared dead, and the nodes stopped forwarding to it.

        Until then, w4 sent half of the requests to w1, and they were lost. The dispatcher still lists w1 as `Ready`.
      facts: [{event: PeerDeclaredDead, node: w4, peer: w1}, {node: w1, state: ready}, {service: web, lost: 15..40}]
    - title: Who repairs the service?
      text: Gossip knows that w1 is dead, and only one of the two replicas is running.
      ask: When is the lost task replaced?
      choices: [Right away, Only after the dispatcher has marked w1 as down]
      answer: 2
      until: 48s
      result: |
        The manager does not act on gossip. It replaced the task only when w1's heartbeat was overdue. Then gossip spread the new container's address.

        Gossip decides where requests go, and the dispatcher decides where tasks run. The two can disagree.
      facts: [{event: HeartbeatExpired, node: w1}, {event: RestartScheduled}, {service: web, running: 2}, {event: EndpointLearned, node: w4}]
  challenge:
    title: Make the detectors disagree
    text: |
      Make gossip declare w1 dead, while the dispatcher sees a healthy node the whole time.

      Gossip uses port 7946 between all nodes. Heartbeats go to the manager's port 2377. Under **More…**, **Cut nodes off** blocks all traffic, or with **More settings** a single port.
    start: 5s
    allow: [partition, crash, end]
    wait: 30s
    wait_before: {end: 30s}
    goals:
      - text: w4 has declared w1 dead.
        check: [{event: PeerDeclaredDead, node: w4, peer: w1}]
      - text: The dispatcher lists w1 as `Ready` at all times.
        check: [{node: w1, state: ready, from: 5s}]
      - text: The container on w1 never stops.
        check: [{node: w1, running: 1.., from: 5s}]
    hint: Cutting single links is not enough, because indirect probes get around them. Use the partition form and its `port` field.
    explanation: |
      Partition w1 on port 7946 only. A wrong firewall rule does the same in real swarms: `docker node ls` looks healthy, but the
      other nodes send no requests to that node's containers.
    solution:
      - {at: 5s, partition: w1, port: 7946}
    mistakes:
      - [{at: 5s, partition: w1}]
      - [{at: 5s, partition: w1, peers: w4}]
