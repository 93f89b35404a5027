"""`swarmsim serve`: a live simulation behind one Docker Engine API endpoint for each host (docs/serve.md).

This package has HTTP and wall-clock time, and no rules of the swarm. A request that changes something becomes an `api`
step of the simulation (`workload/api_writes.py`), so it is part of the saved scenario. A request that only reads asks
`workload/daemon.py`, and leaves the simulation as it is. Everything runs in one asyncio loop, between SimPy events.

    server.py     puts the parts together; read it first     pacer.py      simulated time against the wall clock
    sockets.py    listening sockets and connections          protocol.py   versions, headers, errors and limits
    writes.py     routes that change something               reads.py      routes for the objects of the swarm
    system.py     /info, /version and /distribution          events.py     /events
    logs.py       logs of services and tasks                 control.py    `swarmsim inject`
    discovery.py  how `env` and `inject` find a server       start.py      the scenario that a server starts from
    containers.py `docker ps` and `docker images`            connection.py workarounds for the docker CLI
    state.py      what routes and `control.py` share         event_log.py  the events of a daemon
    testing.py    the object behind the pytest fixture

A user's command (docs/scripts.md) is run by `command.py`. `command_clock.py`, `processes.py`, `timing.py`,
`cli_wait.py` and `shims/` put it on simulated time, and `deployments.py` and `command_verdict.py` judge it.
"""
