# A drained node needs no task of a global service, whatever the restart policy becomes later.
cluster: {managers: 1, workers: 1}
services:
  agent: {image: "agent:1", deploy: {mode: global}}
timeline:
  - {at: 10s, drain: w1}
  - {at: 20s, update: agent, deploy: {restart_policy: {condition: none}}}
checks: invariants
