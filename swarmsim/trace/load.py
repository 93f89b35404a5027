"""Computes the *load* of a service: the rate at which the scenario's clients send requests to it."""

from swarmsim.api.values import Micros
from .events import ClientStarted
from .recorder import Trace


def current_load(trace: Trace, service: str, now: Micros, started_by: Micros | None = None) -> float:
    """Return the requests per second of the service's clients, in a trace that has been recorded up to `now`.

    With `started_by`, clients that began after that time are left out.
    """
    starts = (recorded for recorded in trace.of(ClientStarted) if started_by is None or recorded.at <= started_by)
    clients = (recorded.event for recorded in starts if recorded.event.service == service)
    active = (client for client in clients if client.until is None or now < client.until)
    return sum((client.count * 1_000_000 / client.per for client in active), 0.0)
