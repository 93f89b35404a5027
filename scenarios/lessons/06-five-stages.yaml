# Question: what happens between `docker service create` and a running container?
cluster:
  managers: 3
  workers: 2
  probes: exact
  network: {latency: 20ms}
  nodes: {m1..m3: {availability: drain}}
services:
  web: {image: "web:1", ports: ["8080:80"], deploy: {replicas: 2}}
duration: 8s
timeline:
  - {at: 1s, create: web}
expect:
  - {service: web, running: 2}
  - {convergence: waived}

x-lesson:
  title: The five stages
  summary: Follow a service from the command to its running containers.
  view: pipeline
  hide: [lanes]
  terms:
    service: A description of what should run, such as two copies of an image.
    replica: One of the copies that a service asks for.
    task: The order to run one container. It is never moved or restarted, only replaced.
    store: The managers' database. Every write to it is a Raft entry.
    orchestrator: Creates and removes tasks so that they match the service.
    allocator: Gives services and tasks their network addresses and ports.
    scheduler: Chooses a node for each task.
    dispatcher: Sends tasks to the nodes, records what they report, and watches their heartbeats.
    agent: The program on each node that runs its tasks.
    overlay network: A network that connects containers on different nodes.
    constraint: A condition that a node must meet to get a task.
    reservation: Memory or CPU that is set aside for a task on its node.
  steps:
    - title: From containers to services
      intro: true
      text: |
        `docker run` starts one container on the host where you type it. The swarm knows nothing of that container, and does
        not replace it if the host fails.

        In a swarm, you use `docker service` in place of `docker run`. You say what should run, and the managers decide where.
      commands:
        - {node: m1, run: docker service ls}
      view: cluster
      until: 900ms
      seconds: 1
      result: This swarm has no services yet. The real command prints more columns than these lessons show.
      facts: [{event: ServiceChanged, count: 0}]
    - title: "Stage 1: the API"
      text: |
        A **service** describes what should run. We ask for two copies, or **replicas**, of the image `web:1`, reachable on port 8080.

        The request passes five stages on the leading manager. The first is the **API**, which checks it.
      ask: What exists when the API has accepted the request?
      choices: [Two running containers, Only a record of the service, Two containers that are starting]
      answer: 2
      start: 990ms
      commands:
        - {node: m1, run: "docker service create --name web -p 8080:80 --replicas 2 web:1", entry: create}
      until: 1060ms
      seconds: 5
      result: |
        The API only wrote the service to the **store**, the managers' database. That write is a Raft entry, and it counts
        once a majority of the managers have it.

        The stages never call each other. Each one watches the store and reacts to what the previous one wrote.
      facts: [{event: ServiceChanged, action: CREATE}, {event: TaskChanged, count: 0}]
    - title: "Stage 2: the orchestrator"
      text: |
        The **orchestrator** compares each service with its tasks. A **task** is the order to run one container.
        It sees a service that asks for two replicas and has no tasks.
      ask: The orchestrator creates two tasks. Do they have a node yet?
      choices: ["Yes", "No"]
      answer: 2
      commands:
        - {node: m1, run: docker service ps web}
      until: 1150ms
      seconds: 5
      result: The tasks web.1 and web.2 are in the state `NEW`. The orchestrator decides how many tasks exist, but not where they run.
      facts: [{event: TaskChanged, now: NEW, node: "", count: 2}, {event: TaskChanged, now: PENDING, count: 0}]
    - title: "Stage 3: the allocator"
      text: This service publishes a port, so its containers must be reachable on a network. The **allocator** has already reserved the port for the service. Now it gives each task an IP address.
      commands:
        - {node: m1, run: docker service ps web}
      until: 1220ms
      seconds: 5
      result: The tasks have their addresses and are now `PENDING`, which means that they are waiting for a node.
      facts: [{event: TaskChanged, now: PENDING, count: 2}, {event: TaskChanged, now: ASSIGNED, count: 0}]
    - title: "Stage 4: the scheduler"
      text: |
        The **scheduler** first rules out the nodes that cannot take a task. Here the three managers are **drained**, which
        means that they accept no tasks. That leaves w1 and w2, and each has room for both tasks.
      ask: Where do the two tasks go?
      choices: [One to each worker, Both to the same worker]
      answer: 1
      commands:
        - {node: m1, run: docker service ps web}
      until: 1320ms
      seconds: 5
      result: |
        The scheduler prefers the node with the fewest tasks of the same service, so that one failure takes out as few
        replicas as possible.

        The tasks are `ASSIGNED`. So far this is only an entry in the store: the workers know nothing of it.
      facts: [{event: TaskChanged, now: ASSIGNED, node: w1}, {event: TaskChanged, now: ASSIGNED, node: w2}, {event: TaskAccepted, count: 0}]
    - title: "Stage 5: the dispatcher"
      text: |
        The **dispatcher** sends each node its tasks. On the node, the **agent** downloads the image, starts the container
        and reports its progress. The dispatcher writes these reports to the store. It also watches each node's
        heartbeats, to notice when one fails.
      ask: Which part of the whole journey takes longest?
      choices: [The work on the node, The Raft commits, The scheduler's decision]
      answer: 1
      commands:
        - {node: m1, run: docker service ls}
      until: 4500ms
      seconds: 9
      result: |
        All five stages together took less than half a second. Downloading the image and starting the container took
        2.5 s in this simulation.

        If a task is ever stuck, its state tells you where to look: `NEW` at the allocator, `PENDING` at the scheduler, and `PREPARING` on the node.
      facts: [{service: web, running: 2}, {node: [w1, w2], running: 0, until: 3800ms}, {event: ImagePulled, count: 2}]
    - title: Service, task and container
      text: The service is running. We ask a manager what it consists of.
      view: cluster
      commands:
        - {node: m1, run: docker service ls}
        - {node: m1, run: docker service ps web}
      until: 6s
      seconds: 2
      result: |
        - The **service** `web` is what you asked for.
        - Its two **tasks** are the managers' orders, each to one node.
        - Each task has one **container**, the running program on that node.
      facts: [{node: [w1, w2], running: 1}]
    - title: What is encrypted?
      scenario:
        timeline:
          - at: 6s
            api: POST /networks/create
            body: {Name: private, Driver: overlay, Options: {encrypted: ""}}
      text: Managers and workers exchange **control traffic**, such as Raft entries and tasks. Containers talk to each other over **overlay networks**.
      ask: Which traffic is encrypted by default?
      choices: [Both kinds, Only the containers' traffic, Only control traffic]
      answer: 3
      view: cluster
      commands:
        - {node: m1, run: docker network create --opt encrypted -d overlay private, entry: api}
      start: 5s
      until: 7s
      seconds: 2
      result: |
        Control traffic is always encrypted, with TLS and the nodes' certificates.

        Containers' traffic is not encrypted by default. Ask for that with `--opt encrypted`, as above, and attach your services to that network.
      facts: [{event: StepAnswered, entry: api, error: ""}]
  challenge:
    title: Rescue a stuck task
    text: |
      The task db.1 is stuck. Its service has a **constraint**: it may only run on nodes with the label `disk=ssd`. It also **reserves** 4 GiB of memory.
      w1 has 2 GiB, and w2 and w3 have 8 GiB each.

      Read the scheduler's reasons, and get db running by changing only the nodes. The commands are under **More…**.
    scenario:
      cluster: {managers: 1, workers: 3, nodes: {m1..m3: null, m1: {availability: drain}, w1: {memory: 2GiB}, w2..w3: {availability: drain}}}
      services:
        web: null
        db: {image: "db:1", deploy: {placement: {constraints: [node.labels.disk==ssd]}, resources: {reservations: {memory: 4G}}}}
    start: 2s
    allow: [label, activate, drain]
    wait: 6s
    goals:
      - text: db is running.
        check: [{service: db, running: 1}]
    hint: "One node must pass all three filters: it is active rather than drained, it has enough memory, and it has the label."
    explanation: |
      w1 is too small, so use w2 or w3: activate it and give it the label `disk=ssd`. The scheduler looks at pending tasks
      again whenever a node changes, so you do not have to create the service again.
    solution:
      - {at: 2s, activate: w2}
      - {at: 3s, label: w2, labels: {disk: ssd}}
    mistakes:
      - [{at: 2s, label: w1, labels: {disk: ssd}}]
      - [{at: 2s, label: w2, labels: {disk: ssd}}]
