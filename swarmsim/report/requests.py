"""Clients and how their requests fared, as a table of the page (`history.requests` counts them)."""

from __future__ import annotations

from collections.abc import Iterator

from ..api.values import format_duration
from ..checks.verdict import seconds
from ..history import History
from ..history.requests import Client, Span
from ..history.traffic import SERVED, Fate
from ..scenario.words import count_of
from ..trace.events import ClientStarted
from .columns import WIDTH, Line, with_remarks, wrap

#: Times in which requests were lost that are told one by one.
MAX_TIMES = 3


def requests(history: History) -> list[Line]:
    """The table as text."""
    out = with_remarks(table(history), gap=3)
    notes = (note for client in history.clients for note in _reasons(client, history))
    return [Line(text) for text in [*out, *(line for note in notes for line in wrap(note, WIDTH, then="    "))]]


def _reasons(client: Client, history: History) -> Iterator[str]:
    """Why requests were lost, where the table does not show it."""
    name = client.event.service
    spec = history.services.by_name[name].event if name in history.services.by_name else None
    if client.killed and spec is not None:
        grace = f"stop_grace_period ({format_duration(spec.stop_grace)})"
        yield f"{count_of(client.killed, 'request')} to {name} cut: its containers were killed when {grace} was over"
    if client.misdirected:
        lost = f"{client.misdirected} of the lost requests to {name}"
        yield f"{lost} went to a failed node, which a load balancer in front of the swarm would avoid"


def table(history: History) -> list[list[str]]:
    """The heads, and a row for each client, at its end when requests were lost; what never happened has no column."""
    clients = history.clients
    fates = [fate for fate in Fate if fate is SERVED or any(client.counts[fate] for client in clients)]
    rows = [["requests", "sent", *fates, ""]] if clients else []
    for client in clients:
        counts = (str(client.counts[fate]) for fate in fates)
        rows.append([asked(client.event), str(client.sent), *counts, when_lost(client)])
    return rows


def asked(e: ClientStarted) -> str:
    """`50/s to web:8080`, `50/s from api to db`."""
    unit = {1_000_000: "s", 60_000_000: "m"}.get(e.per, "h")
    whom = f"from {e.source} to {e.service}" if e.source else f"to {e.service}:{e.port}"
    return f"{e.count}/{unit} {whom}"


def when_lost(client: Client) -> str:
    """`lost from 30.0 s to 36.1 s`: of many times the longest, and how many others."""
    spans = client.lost
    if not spans:
        return ""
    shown = sorted(sorted(spans, key=lambda span: span.since - span.until)[:MAX_TIMES])
    more = f" and {count_of(len(spans) - len(shown), 'more time')}" if len(spans) > len(shown) else ""
    return f"lost {', '.join(_time(span) for span in shown)}{more}"


def _time(span: Span) -> str:
    since, until = seconds(span.since), seconds(span.until)
    return f"at {since}" if since == until else f"from {since} to {until}"
