"""The tools that are built on simulation runs, one package each. Read `suite/` first: it is the smallest.

suite/         `swarmsim test`: runs scenario files with many seeds
explore/       `swarmsim explore` and `shrink`: generates scenarios, and minimizes those that fail
sweep/         `swarmsim sweep`: measures a scenario over seeds and settings
experiments/   `swarmsim experiment`: reproduces published results
survive/       `swarmsim survive`: tries failures on a stack file, and suggests fixes
plan/          `swarmsim plan`: predicts what a deploy replaces, and whether that does harm
why/           `swarmsim why` for a real swarm: finds the cause of what is wrong now, and tests the next step
impact/        for `plan` and `survive`: how long an entry point is down, or a cluster such as etcd has no quorum
diagnostics/   for `plan` and `survive`: writes findings as text, Markdown and SARIF
play/          `swarmsim play`, `learn` and `site`: a live simulation in a browser
serve/         `swarmsim serve`: a live simulation behind Docker's HTTP API
scripts/       runs a user's command against `serve` on simulated time, and judges the result
"""
