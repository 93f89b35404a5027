"""Measures a scenario over many seeds and settings: `swarmsim sweep` (docs/sweeps.md).

grid.py            runs every combination of settings, which `axes.py` parses. Read this first.
grid_results.py    statistics and export; `intervals.py` computes the confidence intervals
seed_loop.py       runs the variants in worker processes, in batches of seeds
report.py          the text, with `uptime_report.py` and `formatting.py`
mean_uptime.py     estimates the uptime under faults at a rate, from `run_downtime.py` and `dense_runs.py`
target.py          decides whether a variant meets `--target`
ranking.py         ranks the changes of `survive --mtbf`
seeds.py           runs one scenario with many seeds, and applies a measure from `measure.py`
distributions.py   compares measured distributions with published ones
"""
