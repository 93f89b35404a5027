"""The numbers by which runs are compared, in `swarmsim sweep` and `swarmsim diff` (docs/sweeps.md#measures)."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from math import nan
from typing import NamedTuple

from ..api.states import NodeState
from ..api.values import Micros
from ..trace.events import ContainerStarted
from . import Downtime, History
from .traffic import SERVED


class Reading(NamedTuple):
    """A value of one run, NaN if it was not measured. `open_ended`: the time was still growing when the run ended."""

    value: float
    open_ended: bool = False


class Metric(NamedTuple):
    """`read` gets the history and the names of the services that count."""

    title: str
    unit: str
    read: Callable[[History, Sequence[str]], Reading]


def _outage(read: Callable[[Downtime], tuple[Micros, bool]]) -> Callable[[History, Sequence[str]], Reading]:
    """The highest value among the services."""

    def reading(history: History, services: Sequence[str]) -> Reading:
        times = [history.downtime[name] for name in services]
        if history.why_not_measured and not any(one.outages for one in times):
            return Reading(nan)
        values, open_ended = zip((0, False), *map(read, times), strict=True)
        return Reading(max(values) / 1e6, any(open_ended))

    return reading


def _leaderless(history: History, services: Sequence[str]) -> Reading:
    leader = history.nodes.leader
    total = sum(until - since for since, until, name in leader.spans(0, history.end) if not name)
    return Reading(total / 1e6, not leader.now)


def _lost(history: History, services: Sequence[str]) -> Reading:
    clients = [client for client in history.clients if client.event.service in services]
    return Reading(sum(client.sent - client.counts[SERVED] for client in clients))


def _starts(history: History, services: Sequence[str]) -> Reading:
    wanted = set(services)
    return Reading(sum(recorded.event.service in wanted for recorded in history.trace.of(ContainerStarted)))


def _false_downs(history: History, services: Sequence[str]) -> Reading:
    """A node counts if it was running during the whole silence for which it was marked DOWN."""
    count = 0
    for node in history.nodes.by_name.values():
        changes = zip(node.state.times, node.state.times[1:], node.state.values[1:], strict=False)
        for since, at, state in changes:
            silent_since = max(since, at - 4 * history.heartbeat.at(at))  # the dispatcher waits about three periods
            count += state is NodeState.DOWN and all(on for _, _, on in node.on.spans(silent_since, at + 1))
    return Reading(count)


METRICS = {
    "down": Metric("total time down", "s", _outage(lambda one: (one.total_down, one.ends_down))),
    "degraded": Metric(
        "total time degraded", "s", _outage(lambda one: (one.total_degraded, not (one.recovered or one.ends_down)))
    ),
    "recovery": Metric("longest recovery time", "s", _outage(lambda one: (one.longest, not one.recovered))),
    "leaderless": Metric("total time without a leader", "s", _leaderless),
    "lost": Metric("requests lost", "", _lost),
    "starts": Metric("container starts", "", _starts),
    "false-downs": Metric("running nodes marked DOWN", "", _false_downs),
}


def has_recovered(history: History, services: Sequence[str]) -> bool:
    """Did the run end with a leader, and with all replicas of these services?"""
    return bool(history.nodes.leader.now) and all(history.downtime[name].recovered for name in services)


__all__ = ["METRICS", "Metric", "Reading", "has_recovered"]
