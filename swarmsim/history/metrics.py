"""The numbers by which runs are compared, in `swarmsim sweep` and `swarmsim diff` (docs/sweeps.md#measures)."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from ..api.states import NodeState
from ..trace.events import ContainerStarted
from . import History
from .traffic import SERVED


class Reading(NamedTuple):
    """A value of one run. `open_ended`: the time was still growing when the run ended, so the true value is larger."""

    value: float
    open_ended: bool = False


class Metric(NamedTuple):
    """`read` gets the history and the names of the services that count."""

    title: str
    unit: str
    read: Callable[[History, Sequence[str]], Reading]


def _worst(readings: list[Reading]) -> Reading:
    return Reading(max((one.value for one in readings), default=0) / 1e6, any(one.open_ended for one in readings))


def _down(history: History, services: Sequence[str]) -> Reading:
    times = [history.downtime[name] for name in services]
    return _worst([Reading(one.total_down, one.ends_down) for one in times])


def _degraded(history: History, services: Sequence[str]) -> Reading:
    times = [history.downtime[name] for name in services]
    return _worst([Reading(one.total_degraded, not one.recovered and not one.ends_down) for one in times])


def _recovery(history: History, services: Sequence[str]) -> Reading:
    times = [history.downtime[name] for name in services]
    return _worst([Reading(one.longest, not one.recovered) for one in times])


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
    "down": Metric("time down", "s", _down),
    "degraded": Metric("time degraded", "s", _degraded),
    "recovery": Metric("recovery time", "s", _recovery),
    "leaderless": Metric("time without a leader", "s", _leaderless),
    "lost": Metric("requests lost", "", _lost),
    "starts": Metric("container starts", "", _starts),
    "false-downs": Metric("running nodes marked DOWN", "", _false_downs),
}


def has_recovered(history: History, services: Sequence[str]) -> bool:
    """Did the run end with a leader, and with all replicas of these services?"""
    return bool(history.nodes.leader.now) and all(history.downtime[name].recovered for name in services)


__all__ = ["METRICS", "Metric", "Reading", "has_recovered"]
