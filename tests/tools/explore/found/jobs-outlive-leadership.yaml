# `explore` found `jobs-outlive-leadership` with this scenario.
# Saved by swarmsim 0.10.0: scenario.
cluster: {managers: 3, workers: 0}
services:
  extra1: {image: "extra1:1", deploy: {mode: replicated-job}}
without: [jobs-outlive-leadership]
timeline:
  - {at: 24s, crash: [m2, m3], for: 21s}
  - {at: 110s, create: extra1, max_concurrent: 2}
seed: 459
checks: compare
