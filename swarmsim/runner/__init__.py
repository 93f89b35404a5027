"""Runs a scenario with a seed and returns a `Result`. Read `live.py` first.

`live.Simulation` builds the cluster and starts the timeline. `run.py` runs a simulation to its end, while
`swarmsim.Cluster` and `play` advance it step by step and add to it through `actions.py`. `timeline.py` fires the
entries, using `choices.py` and `targets.py` for their selectors, `triggers.py` for their conditions, and `progress.py`
for their states. `watch.py` detects when the swarm is steady, and when a run without `duration` can end.

The subpackage `batch` runs many simulations in worker processes, and `messages` repeats a run to observe its messages.
`interactive` is the Python API for live runs.
"""
