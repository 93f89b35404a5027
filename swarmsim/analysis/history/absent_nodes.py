"""Finds the periods in which a global service lacks only the replicas of nodes that are off, cut off or frozen.

Swarm can do nothing about those, so an expectation on all services does not count them (see `recoveries.py`).
"""

from collections import Counter
from typing import NamedTuple

from swarmsim.api.values import Micros
from . import History
from .reasons import View
from .step_function import FOREVER, Period, joint_spans, merge_periods, running_total


class AbsentNodes(NamedTuple):
    periods: list[Period]  # in order; the service has at least one replica throughout each
    returns: set[Micros]  # the times at which such a node came back


def absent_nodes(history: History, name: str, view: View) -> AbsentNodes:
    service, record = history.services.by_name[name], history.replicas.of(name)
    if service.mode != "global":
        return AbsentNodes([], set())
    changes: Counter[Micros] = Counter()
    for replica in record.replicas.values():
        for since, until, is_away in replica.is_away.spans(0, FOREVER):
            if is_away:
                changes[since] += 1
                changes[until] -= 1
    absent = running_total(changes)
    periods = []
    for since, until, (count, away, desired) in joint_spans(0, FOREVER, record.counts[view], absent, service.desired):
        if 0 < count < desired <= count + away:
            periods.append(Period(since, until))
    return AbsentNodes(merge_periods(periods), {at for at, change in changes.items() if change < 0})
