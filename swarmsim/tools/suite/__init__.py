"""Implements `swarmsim test`: runs files with several seeds in parallel, and reports on each file (docs/ci.md).

runs.py       runs each file with each seed. Read this first.
results.py    the record of a run, and the report of a file
causes.py     identifies why a run failed, so that the report can group the seeds
rules.py, rule_groups.py
              name the rule that a run broke, and group the files by it
reports.py    the summary line and the JSON report
twice.py      `--twice`: repeats a run in another interpreter to check determinism
baseline.py   `--baseline`: fails a file whose recovery times have grown
mutate.py     `--mutate`: repeats a run on the deliberately broken swarms of `mutants.py`
crash_points.py, crash_point_report.py
              `--crash-points`: repeats a run with the leader interrupted after each commit, and groups the results
crash_point_targets.py
              the interface of what crash points interrupt: the leader, or the user's program
"""
