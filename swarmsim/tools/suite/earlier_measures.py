"""Measures recovery times as earlier releases did, so that their baselines can still be compared (see `baseline`).

For those releases, a service is under-replicated while fewer tasks count than it has already had, up to the desired
number. Replicas that are still missing at the end of the run count from the time at which they were first desired.
"""

from collections.abc import Sequence

from swarmsim.analysis.history import History
from swarmsim.analysis.history.downtime import ServiceOutage, counted_levels, merge_close_outages, startup_end
from swarmsim.analysis.history.reasons import View
from swarmsim.analysis.history.services import ReplicaLevel, required_replicas
from swarmsim.analysis.history.step_function import FOREVER
from swarmsim.api.values import Micros


def longest_unmerged(history: History, service: str) -> Micros:
    """Return the longest outage, if close outages are not merged and tasks on cut-off nodes count."""
    outages = _outages(history.services.by_name[service].levels, history.end)
    return max((outage.length for outage in outages), default=0)


def longest_without_starts(history: History, service: str) -> Micros:
    """Return the longest outage, if interrupted starts do not count."""
    outages = _outages(counted_levels(history, service, View.AVAILABLE, history.end), history.end)
    first = startup_end(history) if outages else 0
    counted = [outage for outage in outages if not outage.is_over or outage.until > first]
    return max((outage.length for outage in merge_close_outages(counted, FOREVER)), default=0)


def _outages(levels: Sequence[ReplicaLevel], end: Micros) -> list[ServiceOutage]:
    """Return the outages in order. Only their times are set."""
    last_per_microsecond = {level.at: level for level in levels if level.at < end}
    outages = []
    since: Micros | None = None  # the start of the current outage
    incomplete_since: Micros | None = None  # the start of the current period without all desired replicas
    for level, required in required_replicas(list(last_per_microsecond.values())):
        if level.serving >= level.desired:
            incomplete_since = None
        elif incomplete_since is None:
            incomplete_since = level.at
        if level.serving < required and since is None:
            since = level.at
        elif level.serving >= required and since is not None:
            outages.append(ServiceOutage(since, level.at, True, 0, 0))
            since = None
    if incomplete_since is None:
        return outages
    earlier = [outage for outage in outages if outage.until <= incomplete_since]
    return [*earlier, ServiceOutage(incomplete_since, end, False, 0, 0)]
