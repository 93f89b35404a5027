"""Measures when an entry point was down. Every command uses this measure.

An entry point's *path* lists the services that a request needs. The entry point is down while any of them is down.
It is also unreachable while one of them is, unless its requests never cross the overlay network.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence

from swarmsim.trace.application import PathStep
from . import History
from .reasons import View
from .step_function import Period, joint_spans, merge_periods


def path_down(path: Sequence[PathStep], down_periods: Callable[[str], Iterable[Period]]) -> list[Period]:
    """Return the periods in which some step had too few services. `down_periods` gives those of one service."""
    periods: list[Period] = []
    for step in path:
        missing = (period for name in step.services for period in down_periods(name))
        periods += overlaps(missing, len(step.services) - step.needed + 1)
    return merge_periods(periods)


def service_down(history: History, name: str, needs_routes: bool) -> list[Period]:
    """Return when the service was down, its replicas had no quorum or, with `needs_routes`, it was unreachable."""
    if name not in history.downtime:
        return []
    periods = list(history.downtime[name].down_periods)
    if name in history.application.quorums:
        _, largest_quorum = history.application.quorums[name]
        periods += replicas_without_quorum(history, name, largest_quorum)
    if needs_routes:
        periods += history.unreachable[name].down_periods
    return merge_periods(periods)


def replicas_without_quorum(history: History, name: str, largest_quorum: int) -> Iterator[Period]:
    """Yield the periods in which too few replicas were up for the size that their cluster had at that time.

    `largest_quorum` is 1 for a primary with standbys.
    """
    service, available = history.services.by_name[name], history.replicas.of(name).counts[View.AVAILABLE]
    for outage in history.downtime[name].outages:
        for since, until, (count, size) in joint_spans(outage.since, outage.until, available, service.desired):
            if service.mode == "global":  # a member whose node is gone still has a vote
                size = max(desired for _, _, desired in service.desired.spans(0, until))
            if size and count < min(largest_quorum, size // 2 + 1):
                yield Period(since, until)


def intersection(*lists: Iterable[Period]) -> list[Period]:
    """Return the intervals that all the lists cover. The periods within one list must not overlap."""
    return overlaps([period for periods in lists for period in periods], len(lists))


def overlaps(periods: Iterable[Period], count: int) -> list[Period]:
    """Return the intervals in which at least `count` of the periods overlap."""
    edges = sorted(edge for since, until in periods for edge in ((since, False), (until, True)))
    intervals, open_now, since = [], 0, 0
    for at, is_end in edges:
        open_now += -1 if is_end else 1
        if not is_end and open_now == count:
            since = at
        elif is_end and open_now == count - 1 and at > since:
            intervals.append(Period(since, at))
    return intervals
