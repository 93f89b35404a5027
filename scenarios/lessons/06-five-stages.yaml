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
    dispatcher: Sends tasks to the nodes and records what they report.
    agent: The program on each node that runs its tasks.
    constraint: A condition that a node must meet to get a task.
    reservation: Memory or CPU that is set aside for a task on its node.
  steps:
    - title: "Stage 1: the API"
      text: |
        A **service** describes what should run. We ask for two copies, or **replicas**, of the image `web:1`, reachable on port 8080:
        `docker service create --name web --replicas 2 -p 8080:80 web:1`.

        The request passes five stages on the leading manager. The first is the **API**, which checks it.
      ask: What exists when the API has accepted the request?
      choices: [Two running containers, Only a record of the service, Two containers that are starting]
      answer: 2
      start: 990ms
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
      until: 1150ms
      seconds: 5
      result: The tasks web.1 and web.2 are in the state `NEW`. The orchestrator decides how many tasks exist, but not where they run.
      facts: [{event: TaskChanged, now: NEW, node: "", count: 2}, {event: TaskChanged, now: PENDING, count: 0}]
    - title: "Stage 3: the allocator"
      text: This service publishes a port, so its containers must be reachable on a network. The **allocator** has already reserved the port for the service. Now it gives each task an IP address.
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
        and reports its progress. The dispatcher writes these reports to the store.
      ask: Which part of the whole journey takes longest?
      choices: [The work on the node, The Raft commits, The scheduler's decision]
      answer: 1
      until: 4500ms
      seconds: 9
      result: |
        All five stages together took less than half a second. Downloading the image and starting the container took
        2.5 s in this simulation.

        If a task is ever stuck, its state tells you where to look: `NEW` at the allocator, `PENDING` at the scheduler, and `PREPARING` on the node.
      facts: [{service: web, running: 2}, {node: [w1, w2], running: 0, until: 3800ms}, {event: ImagePulled, count: 2}]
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
