# Question: why does the scheduler wait until the cluster's state has been unchanged for 50 ms?
# Expect:   four nodes are made available at once, one command a few milliseconds after the other. Deciding at each
#           change, the scheduler puts all tasks that wait on the first. With the rule each node gets its share.
# Source:   SwarmKit manager/scheduler, commitDebounceGap.
without: [debounce]
duration: 30s
cluster: {managers: 1, workers: 4, defaults: {availability: drain}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 8}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: 5s, activate: workers}
expect:
  - {node: w1, running: 8}
