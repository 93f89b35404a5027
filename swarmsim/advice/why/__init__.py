"""Says what is wrong with a real swarm now, for `swarmsim why DUMP` and `why --from-docker` (docs/why.md).

The state comes from `scenario.docker_import.present`, and the causes follow from it by rules. Only a remedy is
simulated. Read `services.py` first.

    diagnosis   the data: a service's problems, each with its cause, its outlook and the next steps
    swarm       the swarm that is examined, and what is wrong with its nodes
    services    what a service really runs, and the state of its update
    data        where its data is, and which version wrote it
    writers     who else writes that data
    failures    tasks that fail, or are no longer restarted
    pending     tasks that have no node
    jobs        jobs that wait for a node, or whose failed task is not replaced
    addresses   tasks that have no address
    remedies    simulates a step from the present state
    restarts    the tasks that a step replaces
    quorum      a swarm of which only `docker info` is known
    report      the text and the JSON
"""
