# Question: how does a swarm replace a running version, and what if the new one is broken?
cluster: {managers: 1, workers: 3, probes: exact, nodes: {m1: {availability: drain}}}
services:
  web: {image: "web:1", deploy: {replicas: 3, update_config: {parallelism: 1, delay: 2s}}}
duration: 70s
timeline:
  - {at: 5s, update: web, image: "web:2", name: good-release}
  - {at: 30s, update: web, image: "web:3", x-sim: {fail: start}, name: bad-release}
  - {at: 50s, rollback: web}
expect:
  - {service: web, running: 3}
  - {convergence: waived}

x-lesson:
  title: Rolling updates
  summary: Replace a version while it is serving, and recover from a bad release.
  view: cluster
  hide: [lanes]
  terms:
    image: The packaged program that a container runs. `web:2` is version 2 of `web`.
    rolling update: Replacing the tasks of a service a few at a time.
    parallelism: How many tasks are replaced at once. The default is 1.
    stop-first: The old container stops before the new one starts. This is the default order.
    start-first: The new container starts before the old one stops.
    rollback: An update back to the service's previous definition.
  steps:
    - title: One task at a time
      text: |
        Three replicas run the **image** `web:1`, which is version 1 of our program. We run
        `docker service update --image web:2 web`.

        A container cannot change its image, so every task must be replaced. A **rolling update** does that a few tasks at a
        time. That number is the **parallelism**, here 1.
      ask: What is the lowest number of running containers during the update?
      choices: [0, 2, 3]
      answer: 2
      start: 4s
      until: 8s
      result: |
        The swarm created a new task and stopped the old container. Only now does it start the new one. This default order is
        called **stop-first**. Until the new container is up, only two are running.
      facts: [{service: web, running: 2.., from: 4s}, {service: web, running: 2}, {event: ContainerExited, count: 1}, {event: ContainerStarted, count: 0}]
    - title: Two versions at once
      text: The first new container is about to start. This service is set to wait 2 s before it replaces the next one.
      ask: Which version do users get while the update goes on?
      choices: [Only the old one, Only the new one, Either one]
      answer: 3
      until: 15s
      seconds: 10
      result: |
        Two containers now run `web:2` and one still runs `web:1`. All three are serving.

        Any two consecutive versions of your program must therefore be able to work together, for example with the same database.
      facts: [{image: "web:1", running: 1}, {image: "web:2", running: 2}, {service: web, serving: 3}, {service: web, serving: 2.., from: 4s}, {event: ContainerStarted, count: 2}]
    - title: A bad release
      text: That update has finished. Next we update to `web:3`. This image is broken, and its containers fail to start.
      ask: How many of the three replicas do we lose?
      choices: [None, One, All three]
      answer: 2
      start: 29s
      until: 48s
      seconds: 10
      result: |
        When the first new task failed, the swarm **paused** the update. Two replicas still run `web:2`.

        Pausing repairs nothing. The third replica keeps being replaced with the broken image, and keeps failing.
      facts: [{service: web, update: paused}, {service: web, running: 2}, {event: TaskChanged, now: FAILED, count: 2..}]
    - title: Rolling back
      text: The swarm remembers the previous definition of each service. `docker service rollback web` starts a **rollback**, an update back to that definition.
      ask: How many containers have to be started?
      choices: [One, Three]
      answer: 1
      until: 60s
      seconds: 6
      result: |
        Two tasks already matched the previous definition, so they were left alone. Only the broken one was replaced.

        With `failure_action: rollback` in its update settings, a service rolls back by itself instead of pausing.
      facts: [{service: web, update: rollback_completed}, {service: web, running: 3}, {event: ContainerStarted, count: 1}]
    - title: Everything at once
      scenario:
        services: {web: {deploy: {update_config: {parallelism: 3}}}}
        timeline: [{at: 5s, update: web, image: "web:2", x-sim: {fail: start}}]
      text: A parallelism of 3 would make updates faster. We start again from `web:1` with that setting, and this time `web:2` is the broken image.
      ask: How many replicas do we lose this time?
      choices: [None, One, All three]
      answer: 3
      start: 4s
      until: 12s
      result: All three old containers were stopped before the first failure could pause the update. All three new tasks failed, and the next three wait to be tried. Parallelism trades speed against the damage that a bad release can do.
      facts: [{service: web, running: 0}, {event: RestartScheduled, count: 3}, {service: web, update: paused}]
  challenge:
    title: Update without downtime
    text: |
      The service `api` has a single replica. Update it to the image `api:2` so that at least one container is running at every moment.

      Click the service, choose **Update…** and look at the settings. Press Play to let time pass.
    scenario:
      services: {web: null, api: {image: "api:1"}}
    start: 4s
    allow: [update, scale, rollback]
    wait: 30s
    wait_after: {scale: 3s, update: 5s}
    goals:
      - text: The update is complete, and only `api:2` runs.
        check: [{image: "api:2", running: 1..}, {image: "api:1", running: 0}]
      - text: At least one container of `api` was running at all times.
        check: [{service: api, running: 1.., from: 4s}]
    hint: With the default order, the old container stops first. Change the order, or make sure that it is not the only one.
    explanation: |
      Update with the order **start-first**, which starts the new container before it stops the old one. Scaling to two
      replicas before the update works too. Either way, two containers must be able to run at the same time.
    solution:
      - {at: 4s, update: api, image: "api:2", deploy: {update_config: {order: start-first}}}
    mistakes:
      - [{at: 4s, update: api, image: "api:2"}]
      - [{at: 4s, update: api, image: "api:2", deploy: {update_config: {order: start-first}}}, {at: 20s, update: api, image: "api:1"}]
