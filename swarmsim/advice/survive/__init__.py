"""Implements `swarmsim survive`: finds what can take each service down, for how long, and how to fix it.

The command deploys a stack, simulates each failure case of `scenario.survival`, traces each outage to a cause,
and tests fixes by running the failures again (docs/survive.md). Read `examination.py` first, then `trial.py`.
The services' roles come from `scenario/workload`, and the measurements from `advice/impact`.

    examination.py    surveys the stack on each shape of swarm, and folds the less likely one
    trial.py          the result of one failure with one seed (a trial), and with all seeds
    runs.py           runs the trials in parallel; `early_stop.py` stops a run whose outcome is certain
    deployment.py     simulates the deployment once per seed, and forks for each failure
    diagnose.py       finds the cause of each impact; the causes are listed in `api/findings.py`
    harms.py          words what the rules of lasting harm find; `doubts.py` decides which other outages only warn
    lost_data.py      adds the risks to data that a run need not show
    findings.py       groups the problems of all trials by cause; `baseline.py` compares them with earlier ones
    losses.py         states the protections and entry points that are lost since a baseline
    limits.py         tests `--within` with the longest times that the file allows
    data_places.py    records where the data is, for the comparison with a baseline
    fixes/            proposes changes for each cause
    remedy_search.py  tests the fixes for each symptom alone, on the `Bench` of each shape (`bench.py`)
    repair.py         applies them together for `--fix`, and withdraws harmful ones
    remedies.py       measures what fixes achieve, and whether they are worth offering
    safety.py         plans the deploy of the fixes, and withholds those that it shows to be unsafe
    changes.py        lists the changes that `tools/sweep/ranking.py` ranks for `--mtbf`
    override.py       writes the fixes as a Compose file; `experiment.py` tests those that it cannot express
    assumptions.py    lists what was assumed; `sensitivity.py` repeats an update with slower stops and starts
    unreachable.py    words the times in which clients had no route to a running service; they decide nothing
    blocks.py         words the findings for the report, with `sentences.py` and `findings/kinds.toml`
    report.py         the report's tables; `text.py`, `markdown.py`, `html.py`, `sarif.py`, `json_report.py` format it
"""
