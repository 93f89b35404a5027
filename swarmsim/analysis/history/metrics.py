"""Defines the metrics by which `swarmsim sweep` and `swarmsim diff` compare runs (docs/reference/metrics.md)."""

from collections.abc import Callable, Sequence
from math import nan
from typing import NamedTuple

from swarmsim.api.states import NodeState
from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerStarted
from . import Downtime, History, View
from .step_function import FOREVER
from .traffic import SERVED
from .uptime import uptime_of

#: The only metric for which higher is better.
UPTIME = "uptime"


class Reading(NamedTuple):
    """The value of a metric in one run."""

    value: float  # NaN if the metric was not measured
    open_ended: bool = False  # whether the measured time was still growing when the run ended


class Metric(NamedTuple):
    """A quantity to measure. `read` takes the history and the names of the services to include."""

    title: str
    unit: str
    description: str
    read: Callable[[History, Sequence[str]], Reading]
    #: For a metric of the client's view: the metric that has the same value unless routes are lost.
    extends: str = ""


def _down(downtime: Downtime) -> tuple[Micros, bool]:
    return downtime.total_down, downtime.ends_down


def _degraded(downtime: Downtime) -> tuple[Micros, bool]:
    return downtime.total_degraded, not (downtime.recovered or downtime.ends_down)


def _outage(
    read: Callable[[Downtime], tuple[Micros, bool]], view: View = View.AVAILABLE
) -> Callable[[History, Sequence[str]], Reading]:
    """Return a metric function that gives the highest value of `read` among the services."""

    def reading(history: History, services: Sequence[str]) -> Reading:
        downtimes = [history.availability(name, view) for name in services]
        if history.why_not_measured and not any(downtime.outages for downtime in downtimes):
            return Reading(nan)
        results = [(0, False), *map(read, downtimes)]  # pairs of (time, whether it is open-ended)
        return Reading(max(time for time, _ in results) / 1e6, any(is_open for _, is_open in results))

    return reading


def _uptime(history: History, services: Sequence[str]) -> Reading:
    uptimes = (uptime_of(history, name) for name in services)
    lowest = min((uptime.percent for uptime in uptimes if uptime), default=nan)
    return Reading(nan if history.why_not_measured and lowest == 100 else lowest)


def _leaderless(history: History, services: Sequence[str]) -> Reading:
    leader = history.nodes.leader
    total = sum(until - since for since, until, name in leader.spans(0, history.end) if not name)
    return Reading(total / 1e6, not leader.now)


def _lost_requests(history: History, services: Sequence[str]) -> Reading:
    clients = [client for client in history.clients if client.event.service in services]
    return Reading(sum(client.sent - client.counts[SERVED] for client in clients))


def _starts(history: History, services: Sequence[str]) -> Reading:
    names = set(services)
    return Reading(sum(recorded.event.service in names for recorded in history.trace.of(ContainerStarted)))


def _false_downs(history: History, services: Sequence[str]) -> Reading:
    """Count the times that a node was marked DOWN although it was running throughout the heartbeat timeout."""
    count = 0
    for node in history.nodes.by_name.values():
        changes = zip(node.state.times, node.state.times[1:], node.state.values[1:], strict=False)
        for since, at, state in changes:
            silent_since = max(since, at - 4 * history.heartbeat.at(at))  # the dispatcher waits about three periods
            if state is NodeState.DOWN and all(on for _, _, on in node.on.spans(silent_since, at + 1)):
                count += 1
    return Reading(count)


METRICS = {
    "down": Metric("total time down", "s", "The total time in which no replica was available.", _outage(_down)),
    "degraded": Metric(
        "total time degraded",
        "s",
        "The total time in which some replicas were available, but fewer than desired.",
        _outage(_degraded),
    ),
    "recovery": Metric(
        "longest recovery time",
        "s",
        "The length of the longest outage, from the loss of a replica until all are back.",
        _outage(lambda d: (d.longest, not d.recovered)),
    ),
    "leaderless": Metric(
        "total time without a leader",
        "s",
        "The total time in which no manager believed that it was the leader.",
        _leaderless,
    ),
    "lost": Metric(
        "requests lost",
        "",
        "The number of requests that were not served. It needs a client, such as `--request web@50/s`.",
        _lost_requests,
    ),
    "starts": Metric(
        "container starts", "", "The number of containers that were started, including the first ones.", _starts
    ),
    "false-downs": Metric(
        "running nodes marked DOWN", "", "How often a node was marked DOWN although it was running.", _false_downs
    ),
    "unreachable": Metric(
        "total time unreachable",
        "s",
        "The total time in which a client on another node got no answer. It includes the time down.",
        _outage(_down, View.REACHABLE),
        "down",
    ),
    "partly-unreachable": Metric(
        "total time partly unreachable",
        "s",
        "The total time in which only some replicas answered a client on another node.",
        _outage(_degraded, View.REACHABLE),
        "degraded",
    ),
    UPTIME: Metric(
        "uptime",
        "%",
        "The share of the time from `steady` on in which a service was not down; the lowest among the services. "
        "Only `sweep` has it, and prints its table only with `--measure uptime`.",
        _uptime,
    ),
}


def has_recovered(history: History, services: Sequence[str]) -> bool:
    """Return whether the run ended with a leader, and with all replicas of these services outside a crash loop."""
    if any(loop.until == FOREVER for name in services for loop in history.crash_loops.of(name)):
        return False
    return bool(history.nodes.leader.now) and all(history.downtime[name].recovered for name in services)
