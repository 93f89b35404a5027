"""`swarmsim test`: files with several seeds, in parallel, reported by file (docs/ci.md).

runs.py       runs one file with one seed, and all of them
results.py    the record of a run, and the report of a file
reports.py    the summary line and the JSON report
twice.py      `--twice`: the same run in another interpreter
baseline.py   `--baseline`: recovery times that must not grow
mutate.py     `--mutate`: the same run on the broken swarms of `mutants.py`
"""
