"""`swarmsim serve`: serves a live simulation through one Docker Engine API endpoint per host (docs/serve.md).

This package handles HTTP and wall-clock time, and contains none of the swarm's rules. A write request becomes an `api`
step of the simulation (`scenario/steps/daemon/api_writes.py`), so it is part of the saved scenario. A read request is
answered by `scenario/steps/daemon/rules.py` and does not change the simulation. Everything runs in one asyncio loop,
between SimPy events.

Read `server.py` first. It builds a server from these parts:

- Requests: `sockets.py` accepts connections, `protocol.py` dispatches requests, and `routes/` has the handlers.
- State: `state.py` is shared by all routes. Each host also has a `local_state.py` and an `event_log.py`.
- Time: `pacer.py` keeps the simulation in step with the wall clock. When a user's command drives the server instead,
  `command_clock.py`, `processes.py`, `time_middleware.py` and `cli_wait.py` put the command on simulated time.
- Control: `control.py` implements `swarmsim inject`, which finds the server through `discovery.py`.
"""
