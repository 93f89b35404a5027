"""Separates a service's own outage from the one that it inherits from a service that it `needs`.

A replica's outage is inherited while its container fails only for a need. If that makes the container exit or
unhealthy, the outage is inherited until the replica is available again.
"""

from collections.abc import Container, Iterator, Mapping
from dataclasses import replace

from swarmsim.analysis.history import History
from swarmsim.analysis.history.paths import overlaps
from swarmsim.analysis.history.reasons import Reason, View
from swarmsim.analysis.history.replicas import Replica
from swarmsim.analysis.history.step_function import Period
from swarmsim.trace.events import ContainerFailing
from .services import Impact


def own_impacts(history: History, impacts: Mapping[str, Impact]) -> dict[str, Impact]:
    """Return the own part of the impact on each service that has lacked one of its needs."""
    failures = [recorded.event for recorded in history.trace.of(ContainerFailing)]
    in_need, hung = {e.service for e in failures if e.needs}, {e.task for e in failures if not e.needs}
    return {name: _own(history, name, impact, hung) for name, impact in impacts.items() if name in in_need}


def _own(history: History, name: str, whole: Impact, hung: Container[str]) -> Impact:
    periods = [
        period
        for outage in history.downtime[name].outages
        for replica in history.replicas.of(name).replicas.values()
        for period in _own_periods(replica, Period(outage.since, outage.until), hung)
    ]
    missing, down = overlaps(periods, 1), overlaps(periods, max(whole.desired, 1))
    if not missing:
        return Impact()
    longest = max(period.length for period in missing)
    lasts = not whole.recovers and missing[-1].until == history.end
    return replace(
        whole,
        down=max((period.length for period in down), default=0),
        degraded=min(longest, whole.degraded) if down else longest,
        longest=longest,
        recovers=not lasts,
        ends_down=lasts and bool(down) and down[-1].until == history.end,
        down_periods=tuple(down),
    )


def _own_periods(replica: Replica, outage: Period, hung: Container[str]) -> Iterator[Period]:
    is_inherited = False
    for since, until, status in replica.status.spans(outage.since, outage.until):
        if status is None or status.reason in View.AVAILABLE.value:
            is_inherited = False
        elif status.reason is Reason.NEED_UNMET and status.event.event.task not in hung:
            is_inherited = status.event.event.reaction != "fail"
        elif is_inherited:
            continue
        elif until == outage.until and isinstance(event := status.event.event, ContainerFailing):
            yield Period(since, max(until, status.event.at + event.within))  # the run may end before its check fails
        else:
            yield Period(since, until)
