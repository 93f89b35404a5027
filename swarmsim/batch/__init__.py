"""What all commands that make many runs share: `test`, `survive`, `explore`, the crash matrix and sweeps.

record.py       `RunRecord`, the result of one run, which each command extends; `junit.py` writes records as XML
in_order.py     the one parallel loop
processes.py    its worker processes; `dask_pool.py` puts a Dask cluster in their place
time_limit.py   ends a run that takes too long
log.py          saves records, so that an interrupted command can resume
fingerprint.py  hashes of code and files, for logs and for Dask workers
"""
