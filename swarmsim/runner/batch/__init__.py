"""Runs many simulations in parallel, for `test`, `survive`, `explore`, the crash matrix and sweeps.

record.py        `RunRecord`, the result of one run, which each command extends. Read this first.
junit.py         writes records as JUnit XML
parallel_map.py  the parallel loop that all these commands use
processes.py     local worker processes; `dask_pool.py` replaces them with a Dask cluster
pickling.py      sends the user's classes and functions to the workers
time_limit.py    stops a run that takes too long
log.py           saves records, so that an interrupted command can resume
defaults.py      the parts of a scenario that may differ in the log of another version
fingerprint.py   hashes code and input files, so that logs and Dask workers can detect changes
"""
