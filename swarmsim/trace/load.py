"""Computes the *load* of a service: the rate at which the scenario's clients send requests to it."""

from __future__ import annotations

from swarmsim.api.values import Micros
from .events import ClientStarted
from .recorder import Trace


def current_load(trace: Trace, service: str, now: Micros) -> float:
    """Return the requests per second of all clients of the service, in a trace that has been recorded up to `now`."""
    clients = (recorded.event for recorded in trace.of(ClientStarted) if recorded.event.service == service)
    active = (client for client in clients if client.until is None or now < client.until)
    return sum((client.count * 1_000_000 / client.per for client in active), 0.0)
