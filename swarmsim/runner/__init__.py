"""From a scenario and a seed to a run. Read `live` first.

`live.Simulation` builds the cluster and starts the timeline. `run` runs it to its end and returns the `Result`;
`swarmsim.Cluster` and `play` advance it step by step and add `actions`. `timeline` plays the entries, `triggers` lets
entries wait for a condition, and `watch` knows when the swarm is steady and when a run without `duration` is over.
"""
