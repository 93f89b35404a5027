"""Implements `swarmsim plan`: predicts what `docker stack deploy` will do to a running stack (docs/plan.md).

A plan compares the running specs with those that Docker's client would send, and then simulates the deploy. Read
`comparison.py` first, then `planner.py`.

    inputs.py         loads the new files and the starting point that the options name
    running.py        the starting point: a `RunningStack`, from an older file, `from_swarm.py` or `from_git.py`
    sick_start.py     converts the state of a swarm that is not well; `already_broken.py` has the findings about that
    host_paths.py     matches the running stack's absolute host paths with the relative ones in the files
    comparison.py     holds both versions of the stack, and knows where its tasks may be
    old_containers.py decides which `x-sim` settings describe the running containers
    changes.py        decides what happens to each service; `spec_diff.py` finds the keys that differ
    rollout.py        simulates the deploy with each seed, from the specs that `setup.py` builds
    client_exit.py    predicts how Docker's own client ends for a service, and `client.py` reports that for the stack
    planner.py        puts the comparison and the simulations together as a `Plan`
    findings.py       turns a plan into errors and warnings; `data.py`, `writers.py` and `ignored.py` add theirs
    losses.py         adds the lost protections and entry points, and applies `--fail-on`
    harms.py          adds the lasting harm of the simulated deploys that no other finding states
    data_use.py       adds the findings about a store that finds its data, but cannot use it
    times.py          adds the findings about slow containers and assumed times
    flaws.py          adds the findings that `survive` also has; `fix_check.py` tests each fix on both shapes
    locations.py      points a finding at the lines of the file
    requests.py       reports lost requests; `stale_lists.py` finds the proxies that use stopped containers
    versions.py       reports the state in which a failed deploy leaves the stack
    assumptions.py    lists what could not be known
    report.py         formats a plan for the terminal and as Markdown; `json_report.py` as JSON
"""
