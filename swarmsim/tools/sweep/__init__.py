"""Measures a scenario over many seeds and settings: `swarmsim sweep` (docs/sweeps.md).

grid.py            runs every combination of settings, which `axes.py` parses. Read this first.
grid_results.py    statistics and export; `intervals.py` computes the confidence intervals
mean_uptime.py     estimates the uptime under faults at a rate
seeds.py           runs one scenario with many seeds, and applies a measure from `measure.py`
distributions.py   compares measured distributions with published ones
"""
