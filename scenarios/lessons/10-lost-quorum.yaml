# Question: what still works when most managers are lost, and how do you recover?
cluster: {managers: 3, workers: 3, probes: exact, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "web:1", deploy: {replicas: 6}}
duration: 170s
timeline:
  - {at: 5s, crash: m3, name: first-loss}
  - {at: 8s, scale: web, replicas: 7, name: accepted}
  - {at: 15s, crash: m2, name: second-loss}
  - {at: 45s, scale: web, replicas: 9, refused: The swarm does not have a leader, name: rejected}
  - {at: 50s, kill: web.1}
  - {at: 80s, init_swarm: m1, force_new_cluster: true}
expect:
  - {leader: m1}
  - {service: web, running: 7}
  - {convergence: waived}

x-lesson:
  title: Recovering from a lost quorum
  summary: What stops and what keeps running when most managers are gone, and the way back.
  view: cluster
  hide: [lanes]
  terms:
    quorum: More than half of the managers. Without it there is no leader, and nothing can be changed.
    control plane: The managers' work of accepting commands, placing tasks and repairing services.
    force a new cluster: Make one manager the only member of the Raft group, with the state that it has.
    promote: Turn a worker into a manager.
  steps:
    - title: One manager is lost
      text: |
        This swarm has three managers, and three workers that run six replicas of `web`. Every change needs a **quorum**:
        more than half of the managers.

        m3 is about to fail for good. Then we scale `web` to 7.
      ask: Does the command work?
      choices: ["Yes", "No"]
      answer: 1
      start: 4s
      until: 14s
      seconds: 6
      result: Two of three managers are a quorum, so everything works as before. That makes the loss easy to overlook, but the swarm cannot afford another one.
      facts: [{service: web, running: 7}, {leader: m1}]
    - title: The quorum is lost
      text: Now m2 fails for good as well. m1, the leader, is the only manager left.
      ask: What happens to the seven containers?
      choices: [They keep running, They are stopped]
      answer: 1
      until: 43s
      result: |
        m1 stepped down when it no longer heard from a quorum, and it cannot win an election alone.

        The containers do not need a manager to keep running. Only the **control plane** has stopped: the part that accepts commands and makes decisions.
      facts: [{leader: none}, {service: web, running: 7, from: 14s}, {event: SteppedDown, node: m1}]
    - title: Nobody is in charge
      text: We try to scale `web` to 9. A little later, the container of web.1 is killed.
      ask: How many containers run half a minute later?
      choices: [6, 7, 9]
      answer: 1
      until: 79s
      result: |
        The command was refused: `The swarm does not have a leader`. The dead container was not replaced either, because a new task is a change that needs a quorum.

        Until the quorum is back, nothing that fails gets repaired.
      facts: [{service: web, running: 6}, {event: RestartScheduled, count: 0}]
    - title: Forcing a new cluster
      text: |
        The best fix is to bring a lost manager back. If that is impossible, run `docker swarm init --force-new-cluster` on
        a surviving one. It makes that manager the only member of the Raft group.
      ask: What happens to the service?
      choices: [It must be created again, It is kept and repaired]
      answer: 2
      until: 160s
      seconds: 12
      result: |
        m1 kept its copy of the state and became a quorum of one. It replaced web.1, and also the tasks of any worker that took too long to find it again.

        This is a last resort. Changes that only the lost managers had stored are gone, and the swarm now depends on a single manager.
      facts: [{leader: m1}, {members: 1}, {service: web, running: 7}]
  challenge:
    title: Bring the swarm back
    text: |
      m1 and m2 are lost permanently, and the swarm has no leader. Make it work again, prepare it for the next failure of a manager, and scale `web` to 8.

      To force a new cluster, choose **More…**, then **Initialize a swarm, or force a new cluster**, and set **force new cluster**. Click a node to **promote** it to a manager. Press Play to let time pass.
    scenario:
      cluster: {nodes: {m1..m3: null, m1..m2: {availability: drain}}}  # m3 can take new tasks before the workers find it again
      timeline: [{at: 5s, crash: [m1, m2]}]
    start: 30s
    allow: [init_swarm, promote, demote, remove_node, scale]
    wait: 90s
    wait_after: {init_swarm: 10s, promote: 5s, demote: 5s}
    goals:
      - text: The swarm has a leader.
        check: [{leader: any}]
      - text: At least three running managers are members of the Raft group.
        check: [{members: 3..}]
      - text: "`web` runs 8 replicas."
        check: [{service: web, running: 8}]
    hint: The order matters. Promoting a node is a change, and no change is possible without a leader.
    explanation: Force a new cluster on m3 and wait until it leads. Then promote two workers and scale `web` to 8. With three managers, the swarm can lose one again.
    solution:
      - {at: 30s, init_swarm: m3, force_new_cluster: true}
      - {at: 40s, promote: [w1, w2]}
      - {at: 45s, scale: web, replicas: 8}
    mistakes:
      - [{at: 30s, promote: [w1, w2]}, {at: 45s, scale: web, replicas: 8}]
      - [{at: 30s, init_swarm: m3, force_new_cluster: true}, {at: 45s, scale: web, replicas: 8}]
