"""Implements `swarmsim plan`: predicts what `docker stack deploy` will do to a running stack (docs/plan.md).

A plan compares the running specs with those that Docker's client would send, and then simulates the deploy. Read
`planner.py` first.

    inputs.py         loads the new files and the starting point that the options name
    running.py        the starting point: a `RunningStack`, from an older file, `from_swarm.py` or `from_git.py`
    changes.py        decides what happens to each service; `spec_diff.py` finds the keys that differ
    rollout.py        simulates the deploy with each seed
    planner.py        puts these together as a `Plan`
    findings.py       turns a plan into errors and warnings; `data.py` and `ignored.py` add theirs
    assumptions.py    lists what could not be known
    report.py         formats a plan for the terminal and as Markdown; `json_report.py` as JSON
"""
