"""The tools that are built on simulation runs, one package each. Read `suite/` first: it is the smallest.

suite/         `swarmsim test`: runs scenario files with many seeds
explore/       `swarmsim explore` and `shrink`: generates scenarios, and minimizes those that fail
sweep/         `swarmsim sweep`: measures a scenario over seeds and settings
experiments/   `swarmsim experiment`: reproduces published results
play/          `swarmsim play`, `learn` and `site`: a live simulation in a browser
serve/         `swarmsim serve`: a live simulation behind Docker's HTTP API
scripts/       runs a user's command against `serve` on simulated time, and judges the result

`judged_run.py` gives all of them, and the command line, the verdicts of a run.
"""
