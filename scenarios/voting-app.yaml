# Question: does a stack of six services survive the loss of a worker, and a rolling update?
# Expect:   only the tasks on the lost worker are replaced. The start-first update keeps at least four `vote` tasks running.
# Source:   Docker's example voting app; SwarmKit manager/orchestrator/update.
cluster:
  managers: 3
  workers: 4
  nodes:
    w1..w2: {labels: {zone: a}}
    w3..w4: {labels: {zone: b}}
stack: {file: voting-app.yml, name: vote, stand_in: true}       # its password file is not in this folder
env: {TAG: "1.4"}
services:                                                        # merged over the stack, like a second -c file
  vote: {x-sim: {pull: 1s..4s, start: 1s}}
  db: {x-sim: {pull: 5s, start: 3s}}
timeline:
  - {at: steady + 5s, crash: one of workers, for: 60s}
  - {at: crash.end + 20s, update: vote, image: "example/vote:1.5"}
expect:
  - {service: db, running: 1, from: steady, nothing_happens: true}    # db is constrained to a manager
  - {service: visualizer, running: 3, from: steady, nothing_happens: true}
  - {service: vote, restored_within: 25s}
  - {service: vote, running: 4..6, from: update}
  - {service: worker, running: 2}
  - {leader_changes: 0}
