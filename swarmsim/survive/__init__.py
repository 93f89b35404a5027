"""`swarmsim survive`: what can take each service of a stack down, for how long, and what fixes it (docs/survive.md).

The failure cases are in `scenario/failure_cases.py`. From there:

    roles.py      what each service is: stateless, singleton, stateful, member of a cluster, or job
    trial.py      one failure under one seed, and one failure under all seeds
    impact.py     what a run did to each service, read from `History.downtime`
    diagnose.py   from an impact to its cause; the causes are listed in `compose/findings.py`
    runs.py       runs the trials in parallel; `patience.py` stops a run whose outcome is certain
    branch.py     simulates the deployment only once per seed
    findings.py   groups the problems of all trials by cause, worst first
    fixes.py      the changes that are proposed for each cause; `facts.py` has what they depend on
    experiment.py the fixes that an override cannot express
    repair.py     applies the fixes, runs the failures again, and withdraws fixes that do harm
    override.py   writes the fixes as a Compose file
    entry_points.py  what each port and route depends on; `dependencies.py` infers that, `assumptions.py` says so
    sensitivity.py   what an update does if containers stop or start more slowly than assumed
    groups.py     judges the members of a cluster as a whole; `baseline.py` compares findings with earlier ones
    report.py     all that is reported; `text.py`, `markdown.py`, `html.py`, `sarif.py`, `json_report.py` format it
"""
