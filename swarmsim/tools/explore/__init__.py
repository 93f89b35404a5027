"""Searches for failing scenarios, and minimizes them: `swarmsim explore` and `swarmsim shrink` (docs/fuzzing.md).

search.py       generates and runs one scenario per seed. Read this first.
generators/     generates the random scenarios; start with `generate.py`
budget.py       enforces the limits in a scenario's `budget:`
situations.py   counts the interesting situations that a search has reached
component_counts.py  counts the runs in which each of the user's components acted
shrink.py       minimizes a failing scenario; `smallest.py` goes further for the failures of a search
matrix.py       crashes each kind of node at each step of creating a service
"""
